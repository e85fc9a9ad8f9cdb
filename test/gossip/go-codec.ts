/** The Go program in go-codec/: memberlist's own codec and a node with it. Each request is one line of JSON. */
import { execFileSync, spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";

const directory = join(import.meta.dirname, "go-codec");
const program = join(dirname(dirname(import.meta.dirname)), ".cache", "go-codec", "go-codec");

/** Byte fields are base64, as Go's JSON has them; nil is null. */
export interface GoRequest {
  Op: "decode" | "encode" | "open" | "seal" | "packet" | "stream";
  Bytes?: string;
  Type?: number;
  Fields?: Record<string, unknown>;
  Messages?: string[];
  Label?: string;
  Key?: string;
  Compress?: boolean;
  Checksum?: boolean;
}

export interface GoAnswer {
  Bytes: string | null;
  Fields: Record<string, unknown> | null;
  Parts: string[] | null;
  Members:
    | { Name: string; Addr: string; Port: number; Meta: string | null; State: number }[]
    | null;
  Heard: { UserState: string | null; UserMessages: string[] | null; Log: string };
  Error: string;
}

export interface GoCodec {
  ask(request: GoRequest): Promise<GoAnswer>;
  close(): void;
}

/** The reason to skip if the Go program is not available; else undefined. */
export function whyNoGoCodec(): string | false {
  try {
    execFileSync("go", ["version"], { stdio: "ignore" });
  } catch {
    return "Go is not installed";
  }
  try {
    execFileSync("go", ["mod", "download"], {
      cwd: directory,
      stdio: ["ignore", "ignore", "pipe"],
    });
    return false;
  } catch (error) {
    return `memberlist's Go modules cannot be had: ${(error as Error).message}`;
  }
}

/** Builds the program unless it is up to date, and starts it. */
export function startGoCodec(): GoCodec {
  mkdirSync(dirname(program), { recursive: true });
  const env = { ...process.env, GOWORK: "off", CGO_ENABLED: "0" };
  execFileSync("go", ["build", "-buildvcs=false", "-o", program, "."], { cwd: directory, env });
  const child = spawn(program, { stdio: ["pipe", "pipe", "inherit"] });
  const waiting: ((line: string) => void)[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => waiting.shift()?.(line));
  return {
    ask: (request) =>
      new Promise((resolve, reject) => {
        waiting.push((line) => resolve(JSON.parse(line) as GoAnswer));
        child.stdin.write(`${JSON.stringify(request)}\n`, (error) => error && reject(error));
      }),
    close: () => child.stdin.end(),
  };
}
