/** The page of `metallb ui` (VIEW-7). */
import { render, type VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import {
  filtered,
  healthMarks,
  type ViewNotice,
  type Overview,
} from "../../../inspect/overview/overview.ts";
import { Dialog } from "./dialog.tsx";
import { ControlPlane, Doctor, Services } from "./lists.tsx";
import { Network } from "./network.tsx";
import styles from "./page.css";
import { Badge, Mark, opener, type DialogTopic } from "./parts.tsx";
import { Pools } from "./pools.tsx";
import { Problems } from "./problems.tsx";
import { snapshot, useOverview } from "./source.ts";
import { Timeline } from "./timeline.tsx";

const lost: ViewNotice = {
  health: "error",
  text: "metallb ui has ended, so this page no longer changes",
};
const sections = ["Network", "Services", "Doctor", "Pools", "History"];

function Page(): VNode {
  const { overview, isLost, nowMs } = useOverview();
  const [filter, setFilter] = useState("");
  const [subject, setSubject] = useState<DialogTopic>();
  const shown = useMemo(() => overview && filtered(overview, filter), [overview, filter]);
  const verdict = isLost ? lost : (overview?.verdict ?? { health: "unknown", text: "Connecting" });
  useEffect(() => {
    document.title = `${healthMarks[verdict.health]} ${verdict.text} · metallb ui`;
  }, [verdict.text]);
  return (
    <opener.Provider value={setSubject}>
      <TopBar place={overview?.place} verdict={verdict} onFilter={setFilter} />
      {shown && shown.connection !== "connecting" && (
        <main class={isLost || shown.connection === "away" ? "stale" : ""}>
          {shown.notices
            .filter(({ health }) => health !== "error" || shown.connection === "away")
            .map(({ health, text }) => (
              <p key={text} class={`notice ${health}`} role="alert">
                <Mark health={health} /> {text}
              </p>
            ))}
          {shown.connection === "live" && <Problems overview={shown} nowMs={nowMs} />}
          <ControlPlane overview={shown} nowMs={nowMs} />
          <Network overview={shown} nowMs={nowMs} />
          <Services overview={shown} nowMs={nowMs} />
          <Doctor overview={shown} nowMs={nowMs} />
          <Pools overview={shown} nowMs={nowMs} />
          <Timeline overview={shown} nowMs={nowMs} />
        </main>
      )}
      {subject && overview && (
        <Dialog {...subject} overview={overview} onClose={() => setSubject(undefined)} />
      )}
    </opener.Provider>
  );
}

interface TopBarProps {
  readonly place: Overview["place"] | undefined;
  readonly verdict: ViewNotice;
  readonly onFilter: (filter: string) => void;
}

function TopBar({ place, verdict, onFilter }: TopBarProps): VNode {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    addEventListener("keydown", (event) => {
      if (event.key !== "/" || event.target === input.current) return;
      event.preventDefault();
      input.current?.focus();
    });
  }, []);
  const taken =
    snapshot &&
    `snapshot of ${new Date(snapshot.atMs).toISOString().slice(0, 19).replace("T", " ")} UTC`;
  return (
    <header class="top">
      <h1>
        metallb{" "}
        <small>{[place?.context, place?.namespace, taken].filter(Boolean).join(" · ")}</small>
      </h1>
      <span role="status">
        <Badge health={verdict.health} state={verdict.text} />
      </span>
      <nav aria-label="Sections">
        {sections.map((title) => (
          <a key={title} href={`#${title.toLowerCase()}`}>
            {title}
          </a>
        ))}
      </nav>
      <input
        ref={input}
        type="search"
        aria-label="Filter"
        placeholder="Filter  ( / )"
        onInput={({ currentTarget }) => onFilter(currentTarget.value)}
      />
      <button
        type="button"
        aria-label="Switch between light and dark"
        title="Light or dark"
        onClick={switchTheme}
      >
        ◐
      </button>
    </header>
  );
}

function switchTheme(): void {
  const { style } = document.documentElement;
  const isDark = style.colorScheme
    ? style.colorScheme === "dark"
    : matchMedia("(prefers-color-scheme: dark)").matches;
  style.colorScheme = isDark ? "light" : "dark";
}

// Unlike an element `style`, this needs no exception in the page's Content Security Policy.
const sheet = new CSSStyleSheet();
sheet.replaceSync(styles);
document.adoptedStyleSheets = [sheet];
render(<Page />, document.body.appendChild(document.createElement("div")));
