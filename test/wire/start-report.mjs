/**
 * For `node --import`: at SIGUSR2 the program prints what it has loaded, and what is alive on its heap. Plain
 * JavaScript without imports, so that it adds nothing to either.
 */
const vm = process.getBuiltinModule("node:vm");
const scripts = [];

vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    scripts.push({ bytes: source.length, hasBytecode: this.cachedDataRejected === false });
  }
};

process.on("SIGUSR2", () => {
  // On the command line this flag would make V8 refuse the bytecode.
  process.getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
  vm.runInNewContext("gc")();
  const heapBytes = process.memoryUsage().heapUsed;
  console.log(JSON.stringify({ scripts, heapBytes, builtins: process.moduleLoadList }));
});
