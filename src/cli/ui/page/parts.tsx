/** The small pieces that all sections of the page use. */
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext, useState } from "preact/hooks";
import { type Health, healthMarks, type Overview } from "../../../inspect/overview/overview.ts";

export interface SectionProps {
  /** Filtered already. */
  readonly overview: Overview;
  readonly nowMs: number;
}

/** What the dialog shows. */
export interface DialogTopic {
  readonly kind: "service" | "node";
  readonly name: string;
}

export const opener = createContext<(subject: DialogTopic) => void>(() => {});

export function Mark({ health }: { readonly health: Health }): VNode {
  return (
    <span class={`mark ${health}`} role="img" aria-label={health}>
      {healthMarks[health]}
    </span>
  );
}

export function Badge({
  health,
  state,
}: {
  readonly health: Health;
  readonly state: string;
}): VNode {
  return (
    <span class={`badge ${health}`}>
      <Mark health={health} />
      {state}
    </span>
  );
}

interface OpenProps extends DialogTopic {
  readonly class?: string;
  readonly label?: string;
  readonly tabIndex?: number;
  readonly children?: ComponentChildren;
}

/** A button that opens the dialog about a Service or node. */
export function OpenButton({
  kind,
  name,
  label,
  children,
  class: look = "link",
  tabIndex,
}: OpenProps): VNode {
  const open = useContext(opener);
  return (
    <button
      type="button"
      class={look}
      title={label}
      aria-label={label}
      tabIndex={tabIndex}
      onClick={() => open({ kind, name })}
    >
      {children ?? name}
    </button>
  );
}

interface FrameProps {
  readonly title: string;
  readonly about?: string;
  readonly tools?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Section({ title, about, tools, children }: FrameProps): VNode {
  const id = title.toLowerCase().replace(" ", "-");
  return (
    <section id={id} aria-labelledby={`${id}-title`} tabIndex={-1}>
      <div class="heading">
        <h2 id={`${id}-title`}>{title}</h2>
        <span class="muted">{about}</span>
        <span class="tools">{tools}</span>
      </div>
      {children}
    </section>
  );
}

/** The first rows of a long list, and a button for more. So the page stays small in any cluster. */
export function useFirst<T>(rows: readonly T[], count: number): [readonly T[], VNode | undefined] {
  const [times, setTimes] = useState(1);
  const left = rows.length - count * times;
  const more = (
    <button type="button" class="more" onClick={() => setTimes(2 * times)}>
      Show more ({numberText(left)} left)
    </button>
  );
  return [rows.slice(0, count * times), left > 0 ? more : undefined];
}

/** Many small buttons are one stop for Tab, and the arrow keys move among them. */
export function moveByArrows(event: KeyboardEvent): void {
  const step = { ArrowLeft: -1, ArrowUp: -1, ArrowRight: 1, ArrowDown: 1 }[event.key];
  if (step === undefined) return;
  const buttons = [...(event.currentTarget as HTMLElement).querySelectorAll("button")];
  buttons[buttons.indexOf(event.target as HTMLButtonElement) + step]?.focus();
  event.preventDefault();
}

export function numberText(count: number): string {
  return count.toLocaleString("en");
}

export function gapText(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}
