/** One open connection to a daemon of FRR, for requests that come often: each start of `vtysh` costs a tenth of a second. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

/** What follows an answer, before one byte with its status. */
const endMark = Buffer.alloc(3);

export class FrrShell {
  readonly #socket: Socket;
  #answer: Buffer = Buffer.alloc(0);

  private constructor(socket: Socket) {
    this.#socket = socket;
  }

  static async open(path: string): Promise<FrrShell> {
    const socket = connect(path);
    // A daemon that hangs or ends fails the request.
    socket.setTimeout(60_000, () => socket.emit("error", new Error(`${path} does not respond`)));
    socket.on("end", () => socket.destroy(new Error(`${path} was closed`))).on("error", () => {});
    await once(socket, "connect");
    const shell = new FrrShell(socket);
    await shell.ask("enable");
    return shell;
  }

  async ask(command: string): Promise<string> {
    this.#socket.write(`${command}\0`);
    for (;;) {
      const end = this.#answer.indexOf(endMark);
      if (end >= 0 && this.#answer.length > end + endMark.length) {
        const text = this.#answer.subarray(0, end).toString();
        this.#answer = this.#answer.subarray(end + endMark.length + 1);
        return text;
      }
      const [bytes] = (await once(this.#socket, "data")) as [Buffer];
      this.#answer = Buffer.concat([this.#answer, bytes]);
    }
  }

  close(): void {
    this.#socket.destroy();
  }
}
