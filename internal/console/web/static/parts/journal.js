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

// Journal follows new lines until the user pauses it or scrolls up. It then keeps its lines still.
export function Journal({ source, title = "Logs" }) {
  const { entries, error } = useJournal(source);
  const [filter, setFilter] = useState("");
  const [paused, setPaused] = useState(null); // the entries at that time
  const all = paused ?? entries;
  const rows = useMemo(() => (all ?? []).filter(({ node, text }) => contains(`${node} ${text}`, filter)).map(line), [all, filter]);
  const box = useRef();
  useLayoutEffect(() => {
    if (!paused) box.current.scrollTop = box.current.scrollHeight;
  }, [rows, paused]);
  const scrolled = ({ target }) => target.scrollHeight - target.scrollTop - target.clientHeight > nearEnd && setPaused(all);
  const tools = html`
    <small>${count(rows.length, "line")}${paused && ", paused"}</small>
    <${Filter} label="Filter lines" value=${filter} onChange=${setFilter} />
    <button onClick=${() => setPaused(paused ? null : all)}>${paused ? "Follow" : "Pause"}</button>`;
  return html`
    <${Card} title=${title} tools=${tools}>
      ${error && html`<${Failure} title="Connecting again." error=${error} />`}
      <div class="journal" ref=${box} role="log" aria-live="off" aria-label="Log lines" tabindex="0" onScroll=${scrolled}>
        ${rows.length > 0 ? rows : html`<p>${all?.length > 0 ? "No line matches the filter." : "Waiting for lines…"}</p>`}
      </div>
    <//>`;
}
