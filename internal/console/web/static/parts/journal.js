// Live logs with a filter.
import { useJournal } from "../data/journal.js";
import { contains, count, dateAndTime, timeOfDay } from "../format.js";
import { html, useLayoutEffect, useMemo, useRef, useState } from "../html.js";
import { Card, Failure, Filter } from "./basics.js";

const nearEnd = 30; // pixels

function line({ id, time, node, text, problem }) {
  return html`
    <div key=${id} class=${problem ? "problem" : ""}>
      <time title=${dateAndTime(time)}>${timeOfDay(time)}</time> <b>${node}</b> ${text}
    </div>`;
}

function noMatch(entries, paused) {
  if (paused) return "No match in the lines before the pause. Press Follow to search newer ones.";
  const searched = `the last ${count(entries.length, "line")}, since ${dateAndTime(entries[0].time)}`;
  return `No match in ${searched}. The command "devctl logs" reads older ones.`;
}

// Journal follows new lines until the user pauses it or scrolls up. It then keeps its lines still, until the user returns.
export function Journal({ source, title = "Logs", empty = "Waiting for lines…" }) {
  const { entries, error } = useJournal(source);
  const [filter, setFilter] = useState("");
  const [paused, setPaused] = useState(null); // the entries at that time, and whether a scroll has caused it
  const all = paused?.entries ?? entries;
  const rows = useMemo(() => (all ?? []).filter(({ node, text }) => contains(`${node} ${text}`, filter)).map(line), [all, filter]);
  const box = useRef();
  const followed = useRef(0); // the position after the last automatic scroll
  useLayoutEffect(() => {
    const { scrollTop, scrollHeight, clientHeight } = box.current;
    if (paused) {
      followed.current = 0;
    } else if (scrollTop >= Math.min(followed.current, scrollHeight - clientHeight) - nearEnd) { // or the event of a scroll is on its way
      box.current.scrollTop = scrollHeight;
      followed.current = box.current.scrollTop;
    }
  }, [rows, paused]);
  function scrolled({ target }) {
    const atEnd = target.scrollHeight - target.scrollTop - target.clientHeight <= nearEnd;
    if (!atEnd && !paused) setPaused({ entries, scrolled: true });
    if (atEnd && paused?.scrolled) setPaused(null);
  }
  function search(text) { // also in the lines that have come during a pause
    setFilter(text);
    setPaused(paused && !paused.scrolled ? { entries } : null);
  }
  const tools = html`
    <small>${count(rows.length, "line")}${paused && ", paused"}</small>
    <${Filter} label="Filter lines" value=${filter} onChange=${search} />
    <button onClick=${() => setPaused(paused ? null : { entries })}>${paused ? "Follow" : "Pause"}</button>`;
  return html`
    <${Card} title=${title} tools=${tools}>
      ${error && html`<${Failure} title="Connecting again." error=${error} />`}
      <div class="journal" ref=${box} role="log" aria-live="off" aria-label="Log lines" tabindex="0" onScroll=${scrolled}>
        ${rows.length > 0 ? rows : html`<p>${all?.length > 0 ? noMatch(all, paused) : empty}</p>`}
      </div>
    <//>`;
}
