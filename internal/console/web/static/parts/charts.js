// The charts of a page: live on every stack, and from Prometheus on a stack with monitoring.
import { pastFeed } from "../data/prometheus.js";
import { useStore } from "../data/store.js";
import { usage } from "../data/usage.js";
import { bytes, percent } from "../format.js";
import { html, useMemo, useState } from "../html.js";
import { Card, Loaded } from "./basics.js";
import { Chart } from "./chart.js";

const ranges = { Live: 0, "1 h": 3600, "24 h": 86400, "7 days": 7 * 86400 };

const grid = (charts) => html`<div class="charts">${charts.map((chart) => html`<${Chart} key=${chart.title} ...${chart} />`)}</div>`;

function Live({ pick }) {
  const samples = useStore(usage).data;
  const charts = useMemo(() => {
    const points = (field) => (samples ?? []).map((sample) => [sample.time, pick(sample)[field] ?? null]);
    return [{ title: "CPU", format: percent, points: points("cpu") }, { title: "Memory", format: bytes, points: points("memory") }];
  }, [samples]);
  return html`<${Loaded} feed=${usage}>${() => grid(charts)}<//>`;
}

function Past({ queries, seconds }) {
  const feed = useMemo(() => pastFeed(queries, seconds), [seconds]);
  return html`<${Loaded} feed=${feed}>${grid}<//>`;
}

// live returns { cpu, memory } from a sample of the usage.
export function Charts({ title = "Usage", stack, live, queries }) {
  const [seconds, setSeconds] = useState(0);
  const choice = ([name, value]) => html`<button aria-pressed=${value === seconds} onClick=${() => setSeconds(value)}>${name}</button>`;
  const tools = stack.monitored
    ? html`<div class="choices" role="group" aria-label="Time range">${Object.entries(ranges).map(choice)}</div>`
    : html`<small><code>devctl:monitoring</code> in the spec adds history</small>`;
  return html`
    <${Card} title=${title} tools=${tools}>
      ${stack.monitored && seconds ? html`<${Past} queries=${queries} seconds=${seconds} />` : html`<${Live} pick=${live} />`}
    <//>`;
}
