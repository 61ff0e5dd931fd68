// The units of a node, or the instances of a service.
import { unitsOfService } from "../data/stack.js";
import { worstFirst } from "../data/states.js";
import { useUsage } from "../data/usage.js";
import { bytes, compare, percent } from "../format.js";
import { html, useRef } from "../html.js";
import { href } from "../route.js";
import { Card, isLog, link, Log } from "./basics.js";
import { Charts } from "./charts.js";
import { Journal } from "./journal.js";
import { stateCell, Table } from "./table.js";

const placeOf = (unit) => `${unit.node}/${unit.name}`;
const message = ({ message }) => (isLog(message) ? html`<${Log} text=${message} />` : message && html`<pre>${message}</pre>`);

export function Units({ title, units, oneNode }) {
  const used = useUsage();
  const columns = {
    Name: (unit) => html`<a href=${href("logs", `unit/${unit.name}`)}>${unit.label}</a>${message(unit)}`,
    State: stateCell,
    Node: !oneNode && ((unit) => link("nodes", unit.node)),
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
  const seen = useRef(new Map()).current; // the charts keep the past of instances that have moved
  for (const unit of units) seen.set(placeOf(unit), unit);
  return html`
    <${Units} title="Instances" units=${units} />
    <${Charts} stack=${stack} live=${(used) => used.ofUnits([...seen.values()])} queries=${queries} />
    <${Journal} source=${{ service }} />`;
}
