/** The dialog about one Service, with the text of `metallb explain`, or about one node. */
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Overview } from "../../../inspect/overview/overview.ts";
import { ServiceTable } from "./lists.tsx";
import { Badge, type DialogTopic } from "./parts.tsx";
import { fetchExplanation } from "./source.ts";
import { Entries } from "./timeline.tsx";

interface DialogProps extends DialogTopic {
  readonly overview: Overview;
  readonly onClose: () => void;
}

export function Dialog({ kind, name, overview, onClose }: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const row = (kind === "node" ? overview.nodes : overview.services).find(
    (row) => row.name === name,
  );
  const past = overview.history.filter(({ object }) => object === `${kind}/${name}`).slice(0, 10);
  const close = (): void => dialog.current?.close();
  return (
    <dialog
      ref={dialog}
      aria-label={name}
      onClose={onClose}
      onClick={({ target }) => target === dialog.current && close()}
    >
      <div>
        <div class="heading">
          <h2>{name}</h2>
          {row && <Badge {...row} />}
          <span class="tools">
            <button type="button" onClick={close}>
              Close
            </button>
          </span>
        </div>
        <p>{row?.cause}</p>
        {kind === "node" ? (
          <NodeParts name={name} overview={overview} />
        ) : (
          <Explanation key={name} service={name} />
        )}
        {past.length > 0 && <h3>History</h3>}
        <Entries rows={past} />
      </div>
    </dialog>
  );
}

function Explanation({ service }: { readonly service: string }): VNode {
  const [text, setText] = useState("Reading the cluster…");
  useEffect(() => {
    const closed = new AbortController();
    void fetchExplanation(service, closed.signal).then(setText, () => {});
    return () => closed.abort();
  }, [service]);
  // The lines that are not indented are its headings.
  const lines = text
    .split("\n")
    .map((line, at) => (/^\S/.test(line) ? <b key={at}>{`${line}\n`}</b> : `${line}\n`));
  return (
    <pre class="explanation" tabIndex={0} aria-live="polite">
      {lines}
    </pre>
  );
}

function NodeParts({
  name,
  overview,
}: {
  readonly name: string;
  readonly overview: Overview;
}): VNode {
  const sessions = overview.sessions.filter(({ node }) => node === name);
  return (
    <>
      {sessions.length > 0 && <h3>BGP sessions</h3>}
      {sessions.map((session) => (
        <p key={session.peer}>
          <b>{session.peer}</b> {session.router} <Badge {...session} />{" "}
          <span class="muted">{session.cause}</span>
        </p>
      ))}
      <h3>Services</h3>
      <ServiceTable services={overview.services.filter(({ owners }) => owners.includes(name))} />
    </>
  );
}
