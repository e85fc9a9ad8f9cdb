/** `metallb apiserver`: the embedded Kubernetes API server as a program. */
import { writeFileSync } from "node:fs";
import { UnreadableError, verbProgram } from "./terminal/verb-program.ts";

const verb = {
  synopsis: "apiserver [flags]",
  examples: [
    "apiserver --kubeconfig-out kubeconfig",
    "apiserver --data-file cluster.db --listen 127.0.0.1:8080",
  ],
  about: `Runs an embedded Kubernetes API server for development and tests, until SIGINT or SIGTERM.
Exit status 0: stopped; 1: it could not start; 2: the command line is wrong.`,
  flags: {
    "data-file": {
      type: "string",
      value: "FILE",
      help: 'SQLite database, created if missing; default: metallb-apiserver.db; ":memory:" stores nothing on disk',
    },
    listen: {
      type: "string",
      value: "HOST:PORT",
      help: "address to listen on; port 0 chooses a free one; default: 127.0.0.1:6443",
    },
    "kubeconfig-out": {
      type: "string",
      value: "FILE",
      help: "write a kubeconfig for kubectl to this file",
    },
  },
  insteadOfWords: "the data file is named by --data-file, the address by --listen",
} as const;

interface Service {
  readonly dataFile: string;
  readonly host: string;
  readonly port: number;
  readonly kubeconfigOut: string | undefined;
}

export const runApiServer = verbProgram(verb, ({ flags }) => {
  const { "data-file": dataFile = "metallb-apiserver.db", listen = "127.0.0.1:6443" } = flags;
  const [, host = "", port = ""] = /^\[?(.*?)\]?:(\d+)$/.exec(listen) ?? [];
  if (port === "" || Number(port) > 65535) {
    throw new UnreadableError(`--listen ${listen}: give HOST:PORT, such as 127.0.0.1:6443`);
  }
  const kubeconfigOut = flags["kubeconfig-out"];
  return serve({ dataFile, host: host || "0.0.0.0", port: Number(port), kubeconfigOut });
});

async function serve(service: Service): Promise<number> {
  const { dataFile, kubeconfigOut, ...at } = service;
  // Loaded here, as the usage must not need a Node with SQLite.
  const { startApiServer } = await import("../../sandbox/apiserver/index.ts");
  try {
    const server = await startApiServer({ dataFile, ...at });
    try {
      if (kubeconfigOut) writeKubeconfig(kubeconfigOut, server.kubeconfig);
      process.stdout.write(`serving on ${server.url}, data in ${dataFile}\n`);
      if (kubeconfigOut)
        process.stdout.write(`try: kubectl --kubeconfig ${kubeconfigOut} get namespaces\n`);
      await new Promise<void>((resolve) => {
        for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => resolve());
      });
    } finally {
      await server.close();
    }
    return 0;
  } catch (error) {
    const why = startFailure(error as NodeJS.ErrnoException, service);
    process.stderr.write(`metallb apiserver: ${why}\n`);
    return 1;
  }
}

function writeKubeconfig(path: string, text: string): void {
  try {
    writeFileSync(path, text, { mode: 0o600 });
  } catch (cause) {
    throw new Error(`--kubeconfig-out ${path}: ${(cause as Error).message}`, { cause });
  }
}

function startFailure(error: NodeJS.ErrnoException, { dataFile, host, port }: Service): string {
  switch (error.code) {
    case "EADDRINUSE":
      return `--listen ${host}:${port}: the port is taken by another program; choose another or stop that one`;
    case "EADDRNOTAVAIL":
      return `--listen ${host}:${port}: this machine has no such address; take one that "ip address" shows`;
    case "EACCES":
      return `--listen ${host}:${port}: not permitted; ports below 1024 need root`;
    case "ERR_SQLITE_ERROR":
      return `--data-file ${dataFile}: ${error.message}; is its directory there and writable, and no other server on it?`;
    default:
      return error.message;
  }
}
