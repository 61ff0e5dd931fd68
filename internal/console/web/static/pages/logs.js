import { hostsOf } from "../data/stack.js";
import { compare, shortUnit } from "../format.js";
import { html, useMemo } from "../html.js";
import { Heading } from "../parts/basics.js";
import { Journal } from "../parts/journal.js";
import { href } from "../route.js";

const titles = { service: "Services", host: "Slow and failed requests", node: "Nodes", unit: "Units on all nodes" };

// firstSource prefers a service that has visitors, and then one that is not a task.
function firstSource({ services }) {
  const lasting = services.filter((service) => !service.trigger && !service.environment);
  const service = lasting.find(({ urls }) => urls) ?? lasting.find(({ ports }) => ports?.some((p) => p.published)) ?? lasting[0] ?? services[0];
  return service ? ["service", service.name] : ["unit", "devctl-controller.service"];
}

// name is the source of the lines: service/web, host/example.com, node/main-1 or unit/etcd.service.
export function Logs({ stack, name }) {
  const first = useMemo(() => firstSource(stack), []);
  const [kind, chosen] = name?.match(/^(service|host|node|unit)\/(.+)/)?.slice(1) ?? first;
  const sources = {
    service: [...stack.services.map((service) => service.name), ...stack.units.flatMap((unit) => unit.service ?? [])],
    host: stack.services.flatMap(hostsOf),
    node: stack.nodes.map((node) => node.name),
    unit: stack.units.filter((unit) => !unit.service).map((unit) => unit.name),
  };
  sources[kind].push(chosen);
  const label = (kind, name) => (kind === "unit" ? shortUnit(name) : name);
  const group = ([kind, names]) => names.length > 0 && html`
    <optgroup label=${titles[kind]}>
      ${[...new Set(names)].sort(compare).map((name) => html`<option key=${name} value="${kind}/${name}">${label(kind, name)}</option>`)}
    </optgroup>`;
  // Browsers may reset an open list when its options are rendered again.
  const choice = useMemo(() => html`
    <select aria-label="Source" value="${kind}/${chosen}" onChange=${({ target }) => location.replace(href("logs", target.value))}>
      ${Object.entries(sources).map(group)}
    </select>`, [JSON.stringify(sources)]);
  const texts = kind === "host"
    ? { title: `Requests for ${chosen}`, empty: `No recent request was slow or has failed. The command "devctl logs ${chosen}" reads older ones.` }
    : { title: label(kind, chosen) };
  return html`
    <${Heading} title="Logs">${choice}<//>
    <div class="tall"><${Journal} key="${kind}/${chosen}" source=${{ [kind]: chosen }} ...${texts} /></div>`;
}
