import { compare, shortUnit } from "../format.js";
import { html, useMemo } from "../html.js";
import { Heading } from "../parts/basics.js";
import { Journal } from "../parts/journal.js";
import { href } from "../route.js";

const titles = { service: "Services", node: "Nodes", unit: "Units on all nodes" };

// name is the source of the lines: service/web, node/main-1 or unit/etcd.service.
export function Logs({ stack, name }) {
  const first = useMemo(() => (stack.services[0] ? ["service", stack.services[0].name] : ["unit", "devctl-controller.service"]), []);
  const [kind, chosen] = name?.match(/^(service|node|unit)\/(.+)/)?.slice(1) ?? first;
  const sources = {
    service: [...stack.services.map((service) => service.name), ...stack.units.flatMap((unit) => unit.service ?? [])],
    node: stack.nodes.map((node) => node.name),
    unit: stack.units.filter((unit) => !unit.service).map((unit) => unit.name),
  };
  sources[kind].push(chosen);
  const label = (kind, name) => (kind === "unit" ? shortUnit(name) : name);
  const group = ([kind, names]) => html`
    <optgroup label=${titles[kind]}>
      ${[...new Set(names)].sort(compare).map((name) => html`<option key=${name} value="${kind}/${name}">${label(kind, name)}</option>`)}
    </optgroup>`;
  // Browsers may reset an open list when its options are rendered again.
  const choice = useMemo(() => html`
    <select aria-label="Source" value="${kind}/${chosen}" onChange=${({ target }) => location.replace(href("logs", target.value))}>
      ${Object.entries(sources).map(group)}
    </select>`, [JSON.stringify(sources)]);
  return html`
    <${Heading} title="Logs">${choice}<//>
    <div class="tall"><${Journal} key="${kind}/${chosen}" title=${label(kind, chosen)} source=${{ [kind]: chosen }} /></div>`;
}
