/** The table of Services, and the doctor's last run. */
import type { VNode } from "preact";
import { counted, firstFew } from "../../../base/text.ts";
import { ageText, hasProblem, type ServiceRow } from "../../../inspect/overview/overview.ts";
import { Badge, numberText, OpenButton, Section, type SectionProps, useFirst } from "./parts.tsx";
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
              <td class="address">{row.addresses.join("\n")}</td>
              <td>
                {row.owners.length > 2 ? counted(row.owners.length, "node") : row.owners.join(", ")}
              </td>
              <td>{row.protocol}</td>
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

export function ControlPlane({ overview: { controlPlane } }: SectionProps): VNode | null {
  if (controlPlane === undefined) return null;
  return (
    <Section title="Control plane" tools={<Badge {...controlPlane} />}>
      <div class="table">
        <table>
          <thead>
            <tr>
              {["Node", "Role", "State"].map((title) => (
                <th key={title}>{title}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {controlPlane.members.map((member) => (
              <tr key={member.node}>
                <td>{member.node}</td>
                <td>{member.isOwner ? "owner" : ""}</td>
                <td>
                  <Badge {...member} />
                  {member.cause && <p class="cause">{member.cause}</p>}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Section>
  );
}

export function Doctor({ overview: { doctor }, nowMs }: SectionProps): VNode {
  const { atMs, isRunning, findings, notes } = doctor;
  const codes = firstFew([...new Set(findings.map(({ code }) => code))], 5);
  const found =
    findings.length === 0
      ? "No findings"
      : `${counted(findings.length, "finding")} (${codes}): see Problems`;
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
      <p class="empty">{atMs === undefined ? "No result yet." : `${found}.`}</p>
      <ul class="notes">
        {notes.slice(0, 20).map((note) => (
          <li key={note}>{note}</li>
        ))}
        {notes.length > 20 && <li>metallb doctor shows {notes.length - 20} more</li>}
      </ul>
    </Section>
  );
}
