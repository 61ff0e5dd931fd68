// The units of a node, or the instances of a service.
import { uptimes } from "../data/feeds.js";
import { unitsOfService } from "../data/stack.js";
import { worstFirst } from "../data/states.js";
import { useStore } from "../data/store.js";
import { useUsage } from "../data/usage.js";
import { bytes, compare, none, percent } from "../format.js";
import { html, useMemo, useRef } from "../html.js";
import { href } from "../route.js";
import { ago, Card, isLog, link, Log } from "./basics.js";
import { Charts } from "./charts.js";
import { Journal } from "./journal.js";
import { stateCell, Table } from "./table.js";

const placeOf = (unit) => `${unit.node}/${unit.name}`;
const message = ({ message }) => (isLog(message) ? html`<${Log} text=${message} />` : message && html`<pre>${message}</pre>`);

function restarts({ restarts = none, lastExit } = {}) {
  return html`${restarts}${lastExit && html`<p><small>${ago(lastExit.time)}, it ${lastExit.cause}</small></p>`}`;
}

// uptimeOf is only set for the instances of a service.
export function Units({ title, units, oneNode, uptimeOf }) {
  const used = useUsage();
  const columns = {
    Name: (unit) => html`<a href=${href("logs", `unit/${unit.name}`)}>${unit.label}</a>${message(unit)}`,
    State: stateCell,
    Node: !oneNode && ((unit) => link("nodes", unit.node)),
    Started: uptimeOf && ((unit) => ago(uptimeOf(unit)?.started)),
    Restarts: uptimeOf && ((unit) => restarts(uptimeOf(unit))),
    CPU: (unit) => percent(used.ofUnits([unit]).cpu),
    Memory: (unit) => bytes(used.ofUnits([unit]).memory),
  };
  const rows = worstFirst(units.toSorted((a, b) => compare(a.name, b.name)));
  return html`
    <${Card} title=${title}>
      <${Table} rows=${rows} columns=${columns} id=${placeOf} empty="Nothing runs now" />
    <//>`;
}

// Workload shows the instances, the charts and the logs of a service. Redis and PostgreSQL servers are services too.
export function Workload({ stack, service, queries }) {
  const units = unitsOfService(stack, service);
  const byNode = useStore(useMemo(() => uptimes(service), [service])).data;
  const seen = useRef(new Map()).current; // the charts keep the past of instances that have moved
  for (const unit of units) seen.set(placeOf(unit), unit);
  return html`
    <${Units} title="Instances" units=${units} uptimeOf=${(unit) => byNode?.[unit.node]?.[unit.name]} />
    <${Charts} stack=${stack} live=${(used) => used.ofUnits([...seen.values()])} queries=${queries} />
    <${Journal} source=${{ service }} />`;
}
