/** The signals and standard streams of this process. */

/** The output of a program. Both methods take whole lines. */
export interface ProgramOutput {
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
}

/** The standard streams. A closed reader or a full disk must not end the program. */
export const standardStreams: ProgramOutput = {
  out: (text) => writeTo(process.stdout, text),
  err: (text) => writeTo(process.stderr, text),
};

function writeTo(stream: NodeJS.WriteStream, text: string): void {
  if (stream.listenerCount("error") === 0) stream.on("error", () => undefined);
  stream.write(text);
}

/** How many bytes of the standard output wait in this process for their reader. */
export function unreadOutputBytes(): number {
  return process.stdout.writableLength;
}

const stopSignals = ["SIGINT", "SIGTERM", "SIGQUIT"] as const;
export type StopSignal = (typeof stopSignals)[number];

/**
 * Resolves with the first signal to stop. PID 1 of a container has to handle it itself (INS-7). A second signal ends
 * the process as usual, and so does the first one after `cancel`.
 */
export function stopSignal(cancel?: AbortSignal): Promise<StopSignal> {
  return new Promise((resolve) => {
    const stopListening = (): void => {
      for (const [signal, listener] of listeners) process.removeListener(signal, listener);
    };
    cancel?.addEventListener("abort", stopListening);
    const listeners = stopSignals.map((signal) => {
      const listener = (): void => {
        stopListening();
        resolve(signal);
      };
      process.on(signal, listener);
      return [signal, listener] as const;
    });
  });
}

/** A signal asked the program to stop while it waited at its start. That is no failure. */
export class StoppedAtStart extends Error {
  constructor(signal: StopSignal) {
    super(`stopped by ${signal}`);
  }
}
