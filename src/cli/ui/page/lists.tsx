/** The table of Services, and the doctor's findings with their fixes. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { counted, firstFew } from "../../../base/text.ts";
import { fixParts } from "../../../inspect/overview/fix-parts.ts";
import {
  ageText,
  type FindingRow,
  hasProblem,
  type ServiceRow,
} from "../../../inspect/overview/overview.ts";
import {
  Badge,
  Mark,
  numberText,
  OpenButton,
  Section,
  type SectionProps,
  useFirst,
} from "./parts.tsx";
import { runDoctorAgain, snapshot } from "./source.ts";

export function Services({ overview: { services } }: SectionProps): VNode {
  const problems = services.filter(hasProblem).length;
  const about = `${numberText(services.length)}${problems > 0 ? `, ${numberText(problems)} with a problem` : ""}`;
  return (
    <Section title="Services" about={about}>
      <ServiceTable services={services} />
    </Section>
  );
}

export function ServiceTable({ services }: { readonly services: readonly ServiceRow[] }): VNode {
  const [shown, more] = useFirst(services, 12);
  if (services.length === 0) return <p class="empty">No Services to show.</p>;
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            {["Service", "Address", "Owner", "Via", "Reach"].map((title) => (
              <th key={title}>{title}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <tr key={row.name}>
              <td>
                <OpenButton kind="service" name={row.name} />
              </td>
              <td class="address">{row.addresses.join("\n") || "–"}</td>
              <td>
                {row.owners.length > 2
                  ? counted(row.owners.length, "node")
                  : row.owners.join(", ") || "–"}
              </td>
              <td>{row.protocol || "–"}</td>
              <td title={row.cause}>
                <Badge {...row} />
                {hasProblem(row) && <p class="cause">{row.cause}</p>}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {more}
    </div>
  );
}

export function Doctor({ overview: { doctor }, nowMs }: SectionProps): VNode {
  const { atMs, isRunning, findings, notes } = doctor;
  // A fault that many objects have is shown once.
  const alike = [
    ...Map.groupBy(findings, ({ code, message, fix }) => code + message + fix).values(),
  ];
  const [shown, more] = useFirst(alike, 5);
  const age = atMs === undefined ? "" : `checked ${ageText(nowMs - atMs)} ago`;
  const again = (
    <button type="button" aria-disabled={isRunning} onClick={runDoctorAgain}>
      Check again
    </button>
  );
  return (
    <Section
      title="Doctor"
      about={snapshot ? "" : isRunning ? "checking…" : age}
      tools={!snapshot && again}
    >
      {shown.map((group) => (
        <Finding key={group[0]!.code + group[0]!.object + group[0]!.fix} group={group} />
      ))}
      {more}
      {findings.length === 0 && (
        <p class="empty">{atMs === undefined ? "No result yet." : "No findings."}</p>
      )}
      <ul class="notes">
        {notes.slice(0, 20).map((note) => (
          <li key={note}>{note}</li>
        ))}
        {notes.length > 20 && <li>metallb doctor shows {notes.length - 20} more</li>}
      </ul>
    </Section>
  );
}

function Finding({ group }: { readonly group: readonly FindingRow[] }): VNode {
  const { health, code, object, services, message, evidence, fix, example } = group[0]!;
  const [service] = services;
  const others = group.slice(1).map((row) => row.object);
  return (
    <article class={`finding ${health}`}>
      <header>
        <Mark health={health} />
        <strong>
          {service === undefined ? object : <OpenButton kind="service" name={service} />}
        </strong>
        <small class="muted">{code}</small>
      </header>
      <p>{message}</p>
      <dl>
        <dt>Found</dt>
        <dd>{evidence}</dd>
        {others.length > 0 && [
          <dt key="term">Also</dt>,
          <dd key="others">{firstFew(others, 5)}</dd>,
        ]}
        <dt>Fix</dt>
        <dd class="fix">
          {fixParts(fix).map(({ text, isCommand }, at) =>
            isCommand ? <Command key={at} text={text} /> : <p key={at}>{text}</p>,
          )}
          {example && <pre>{example}</pre>}
        </dd>
      </dl>
    </article>
  );
}

/** Without the clipboard, as on a page that is not served from this machine, a click on the text selects all of it. */
function Command({ text }: { readonly text: string }): VNode {
  const [label, setLabel] = useState("Copy");
  const copy = (): void =>
    void navigator.clipboard.writeText(text).then(
      () => setLabel("Copied"),
      () => setLabel("Not allowed"),
    );
  return (
    <div class="command">
      <code>{text}</code>
      {isSecureContext && (
        <button type="button" onClick={copy} onBlur={() => setLabel("Copy")}>
          {label}
        </button>
      )}
    </div>
  );
}
