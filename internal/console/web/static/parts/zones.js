// The picture of the zones, their nodes, and what runs on them.
import { ownerOf, serversOf, shardOf } from "../data/stack.js";
import { isTroubled, worstFirst } from "../data/states.js";
import { useUsage } from "../data/usage.js";
import { compare, count } from "../format.js";
import { html } from "../html.js";
import { href } from "../route.js";
import { ago, Badge, link } from "./basics.js";
import { cpuMeter, memoryMeter } from "./meters.js";

const chipsPerNode = 10;
const redisPort = (shard) => 7100 + Number(shard);

// Other units of devctl itself only appear when they fail.
const notable = new Map([
  ["etcd.service", "etcd"],
  ["devctl-controller.service", "controller"],
  ["haproxy.service", "load balancer"],
  ["prometheus.service", "Prometheus"],
  ["alertmanager.service", "Alertmanager"],
]);

// rank puts failures first, then services, PostgreSQL, Redis and devctl's own parts.
function rank(unit) {
  if (isTroubled(unit)) return 0;
  return unit.service ? 1 + ["services", "postgres", "redis"].indexOf(ownerOf(unit.service).page) : 4;
}

// chipOf returns the label of a unit, a note and the address of its page, or nothing.
function chipOf(stack, node, unit) {
  if (unit.service) {
    const { page, name } = ownerOf(unit.service);
    const primary = serversOf(stack, page).find((server) => server.name === name)?.node;
    const role = primary && (primary === node.name ? "primary" : "replica");
    return { label: name, note: [{ redis: "Redis", postgres: "PostgreSQL" }[page], role].filter(Boolean).join(" "), to: href(page, name) };
  }
  const shard = shardOf(unit);
  if (shard) {
    const ledHere = ({ primary }) => primary.node === node.name && primary.address.endsWith(`:${redisPort(shard)}`);
    return { label: `Redis ${shard}`, note: stack.redis.shards?.some(ledHere) ? "primary" : "replica", to: href("redis") };
  }
  if (!notable.has(unit.name) && !unit.name.startsWith("app-") && !isTroubled(unit)) return null;
  const note = unit.name === "etcd.service" && stack.etcd.leader === node.name && "leader";
  return { label: notable.get(unit.name) ?? unit.label, note, to: href("logs", `unit/${unit.name}`) };
}

function Chips({ stack, node }) {
  const groups = Map.groupBy(worstFirst(node.units).sort((a, b) => rank(a) - rank(b)), (unit) => unit.service ?? unit.name);
  const chips = [...groups].flatMap(([key, units]) => {
    const chip = chipOf(stack, node, units[0]);
    if (!chip) return [];
    const { tone, text } = units[0].state;
    const alike = units.filter((unit) => unit.state.text === text).length;
    const amount = alike < units.length ? `${alike} of ${units.length}` : alike > 1 && `×${alike}`;
    const notes = [amount, tone === "ok" ? chip.note : text].filter(Boolean).join(" ");
    return html`<a key=${key} class="chip dot ${tone}" href=${chip.to}>${chip.label} <small>${notes}</small></a>`;
  });
  return chips.length > 0 && html`
    <div class="several">
      ${chips.slice(0, chipsPerNode)}
      ${chips.length > chipsPerNode && html`<a class="chip" href=${href("nodes", node.name)}>${chips.length - chipsPerNode} more</a>`}
    </div>`;
}

function NodeCard({ stack, node, use }) {
  return html`
    <article class="card node ${node.state.tone}" data-node=${node.name}>
      <h3>
        ${link("nodes", node.name)}
        ${stack.endpoint.holder === node.name && html`<small title="It holds ${stack.endpoint.address}">endpoint</small>`}
        <${Badge} state=${node.state} />
      </h3>
      ${node.missing
        ? html`<p>${node.lastHeartbeat ? html`Last heartbeat ${ago(node.lastHeartbeat)}` : "No heartbeat"}</p>`
        : html`<div class="meters">${cpuMeter(use)}${memoryMeter(use)}</div>`}
      <${Chips} stack=${stack} node=${node} />
    </article>`;
}

export function Zones({ stack }) {
  const used = useUsage();
  const failures = (node) => node.units.filter((unit) => unit.state.tone === "bad").length;
  const sorted = worstFirst(stack.nodes.toSorted((a, b) => failures(b) - failures(a)));
  const zones = [...Map.groupBy(sorted, (node) => node.zone)].sort(([a], [b]) => compare(a, b));
  const zone = ([name, nodes]) => html`
    <section key=${name} class="zone">
      <h2>Zone ${name}<small>${count(nodes.length, "node")}</small></h2>
      <div>${nodes.map((node) => html`<${NodeCard} key=${node.name} stack=${stack} node=${node} use=${used.ofNode(node.name)} />`)}</div>
    </section>`;
  return html`<div class="zones">${zones.map(zone)}</div>`;
}
