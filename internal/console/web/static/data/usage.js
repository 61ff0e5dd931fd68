// What nodes and units use now, and have used since the console was opened. A cpu of 1 is one busy processor.
import { sum } from "../format.js";
import { get } from "./api.js";
import { Feed, useStore } from "./store.js";

const secondsKept = 300;

function total(parts) {
  const add = (field) => (parts.some((part) => part[field] != null) ? sum(parts, (part) => part[field] ?? 0) : null);
  return { cpu: add("cpu"), memory: add("memory") };
}

// Sample is one reading of all nodes, together with the reading before it.
class Sample {
  time = Date.now() / 1000;

  constructor(nodes, before) {
    Object.assign(this, { nodes: nodes ?? {}, before: before ?? {} });
  }

  // The counters start again with their node or unit, which leaves cpu unknown for one sample.
  #use(node, pick) {
    const [now, was] = [pick(this.nodes[node]), pick(this.before[node])];
    const passed = this.nodes[node]?.uptime - this.before[node]?.uptime;
    return { ...now, cpu: passed > 0 && now?.cpu >= was?.cpu ? (now.cpu - was.cpu) / passed : null };
  }

  ofNode(name) {
    return this.#use(name, (node) => node);
  }

  ofUnits(units) {
    return total(units.map((unit) => this.#use(unit.node, (node) => node?.units?.[unit.name])));
  }

  ofStack() {
    return total(Object.keys(this.nodes).map((name) => this.ofNode(name)));
  }
}

export const usage = new Feed(2000, async (samples = []) => {
  const recent = samples.filter(({ time }) => time > Date.now() / 1000 - secondsKept);
  return [...recent, new Sample(await get("v1/usage"), recent.at(-1)?.nodes)];
});

// useUsage returns the last sample, or an empty one if it is old.
export function useUsage() {
  const { data, error } = useStore(usage);
  return data && !error ? data.at(-1) : new Sample();
}
