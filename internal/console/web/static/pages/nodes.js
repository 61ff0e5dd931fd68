import { change } from "../data/api.js";
import { nodeQueries } from "../data/prometheus.js";
import { worstFirst } from "../data/states.js";
import { useUsage } from "../data/usage.js";
import { contains, list } from "../format.js";
import { html, useState } from "../html.js";
import { Action } from "../parts/actions.js";
import { ago, Card, code, Facts, Filter, Heading, link, NotFound } from "../parts/basics.js";
import { Charts } from "../parts/charts.js";
import { Conditions } from "../parts/conditions.js";
import { Journal } from "../parts/journal.js";
import { cpuMeter, diskMeter, memoryMeter } from "../parts/meters.js";
import { stateCell, Table } from "../parts/table.js";
import { Units } from "../parts/units.js";

export function Nodes({ stack }) {
  const [filter, setFilter] = useState("");
  const used = useUsage();
  const columns = {
    Name: (node) => link("nodes", node.name),
    State: stateCell,
    Zone: (node) => node.zone,
    Address: (node) => code(node.address),
    CPU: (node) => cpuMeter(used.ofNode(node.name)),
    "Memory used": (node) => memoryMeter(used.ofNode(node.name)),
    "Disk used": (node) => diskMeter(used.ofNode(node.name)),
  };
  const rows = stack.nodes.filter(({ name, state, zone, address }) => contains([name, state.text, zone, address].join(" "), filter));
  return html`
    <${Heading} title="Nodes"><${Filter} label="Filter nodes" value=${filter} onChange=${setFilter} /><//>
    <${Card}><${Table} rows=${worstFirst(rows)} columns=${columns} empty="No nodes" /><//>`;
}

function Drain({ node: { name, drained } }) {
  async function run() {
    const { staying } = await change("PUT", "v1/drain", { node: name, undo: drained });
    if (drained) return `${name} takes instances again.`;
    return `Draining ${name}.${staying?.length > 0 ? ` These cannot move: ${list(staying)}.` : ""}`;
  }
  const [label, title, text] = drained
    ? ["End drain", `End drain of ${name}`, "The worker gets instances again."]
    : ["Drain", `Drain ${name}`, "Its instances move to other workers. Those with a volume on this worker stay."];
  return html`<${Action} role="admin" label=${label} title=${title} run=${run}><p>${text}</p><//>`;
}

export function Node({ stack, name }) {
  const node = stack.nodes.find((node) => node.name === name);
  if (!node) return html`<${NotFound} name=${name} />`;
  const facts = {
    Role: node.spare ? `${node.role}, spare` : node.role,
    Zone: node.zone,
    Address: code(node.address),
    Machine: code(node.id.slice(0, 19)),
    "Last heartbeat": ago(node.lastHeartbeat),
  };
  return html`
    <${Heading} title=${name} state=${node.state}>${(node.role === "worker" || node.works) && !node.missing && html`<${Drain} node=${node} />`}<//>
    <${Conditions} of=${node} />
    <${Card}><${Facts} of=${facts} /><//>
    <${Charts} stack=${stack} live=${(used) => used.ofNode(name)} queries=${nodeQueries(name)} />
    <${Units} title="Units" units=${node.units} oneNode />
    ${!node.missing && html`<${Journal} source=${{ node: name }} />`}`;
}
