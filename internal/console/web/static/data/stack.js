// Joins what the controllers report, and gives each thing its conditions and its state. All pages show these.
import { compare, count, shortUnit } from "../format.js";
import { alarmState, bad, busy, idle, ok, stateOf, unitState, warn, worstFirst } from "./states.js";

// describe needs only the status. The other sources may be missing.
export function describe(status, inventory, alarms, redisServers) {
  const stack = { ...status, monitored: alarms?.enabled ?? false, conditions: status.conditions ?? [] };
  const judge = (thing, conditions, usual) => ({ ...thing, conditions, state: stateOf(conditions, usual) });

  const assigned = Map.groupBy(inventory?.instances ?? [], (instance) => instance.node);
  stack.nodes = [...(status.nodes ?? []), ...(status.missing ?? [])].sort((a, b) => compare(a.name, b.name)).map((node) => {
    const conditions = stack.conditions.filter((c) => c.node === node.name && (c.about === "node" || c.unit));
    const units = unitsOf(node, assigned.get(node.name) ?? [], conditions);
    const drained = inventory?.drained?.includes(node.name) ?? false;
    return judge({ ...node, units, drained, missing: node.state === "missing" }, conditions, ok("ready"));
  });
  stack.units = stack.nodes.flatMap((node) => node.units);

  const settings = new Map(inventory?.services?.map((service) => [service.name, service]));
  stack.services = (status.services ?? []).map((service) => {
    const judged = judge({ ...settings.get(service.name), ...service }, ofService(stack, service.name), usualState(service));
    const stopping = service.stopped && (service.ready > 0 || judged.conditions.some(isChange));
    return stopping ? { ...judged, stopping, state: busy("stopping") } : judged;
  });

  const server = (engine, thing, usual) => {
    const users = stack.services.filter((service) => service[engine] === thing.name).map((service) => service.name);
    const conditions = [...about(stack, engine, thing.name), ...ofService(stack, `${thing.name}_${engine}`)];
    return thing.deleted ? { ...thing, users, conditions: [], state: idle("deleting") } : judge({ ...thing, users }, conditions, usual);
  };
  stack.postgres = (status.postgres ?? []).map((one) => {
    const copies = one.copies ?? [];
    return server("postgres", { ...one, copies, node: copies.find((copy) => copy.state === "primary")?.node }, ok("running"));
  });
  stack.redisServers = (redisServers ?? []).map((one) => server("redis", one, redisState(stack, one)));
  stack.cluster = status.redis?.state && status.redis.state !== "none" && judge(status.redis, ofCluster(stack), ok("running"));

  stack.alarms = worstFirst((alarms?.firing ?? []).filter((alarm) => !alarm.silenced).map((alarm) => ({ ...alarm, state: alarmState(alarm) })));
  stack.state = withAlarms(stackState(stack), stack);
  return stack;
}

// redisState is that of a server without conditions. The servers of visitors never have any.
function redisState({ nodes, backups }, { name, node, state }) {
  const drop = backups?.drops?.find((d) => d.kind === "redis" && d.name === name && !["done", "failed"].includes(d.step));
  if (drop) return busy(drop.restore ? "restoring" : "deleting");
  if (nodes.some((one) => one.name === node && one.missing)) return bad("down");
  return state === "running" ? ok("running") : busy(state);
}

export const about = (stack, kind, name) => stack.conditions.filter((c) => c.about === kind && c.subject === name);

// lostWith returns the conditions of the missing nodes among these. For what they have run, that is only a degradation.
export function lostWith(stack, nodes) {
  const lost = stack.conditions.filter((c) => c.code === "node-missing" && nodes.includes(c.subject));
  return lost.map((condition) => ({ ...condition, code: undefined }));
}

function ofService(stack, name) {
  return [...about(stack, "service", name), ...lostWith(stack, unitsOfService(stack, name).map((unit) => unit.node))];
}

function ofCluster(stack) {
  const own = stack.conditions.filter((c) => (c.about === "redis" && !c.subject) || (c.unit && shardOf({ name: c.unit })));
  return [...own, ...lostWith(stack, stack.nodes.filter((node) => node.role === "data").map((node) => node.name))];
}

function usualState({ trigger, running, last, instances }) {
  if (!trigger) return instances > 0 ? ok("running") : idle("no instances");
  if (running) return ok("running");
  if (last?.error) return warn("failed"); // a task that runs once has no condition, because its deployment reports it
  return idle(last ? "done" : "waiting");
}

const isChange = ({ code, severity }) => code === "instance-changing" && severity === "progress";

function stackState({ verdict, conditions, services, settled }) {
  if (verdict === "down") return bad("Down");
  if (verdict !== "healthy") return warn("Degraded");

  const named = (names) => (names.length > 1 ? count(names.length, "service") : names[0]);
  const stopping = services.filter((service) => service.stopping).map((service) => service.name);
  if (conditions.some((c) => isChange(c) && !stopping.includes(c.subject))) return busy("Deploying");
  if (stopping.length > 0) return busy(`${named(stopping)} stopping`);
  if (!settled) return busy("Deploying");

  const stopped = conditions.filter((c) => c.code === "service-stopped").map((c) => c.subject);
  return stopped.length > 0 ? idle(`${named(stopped)} stopped`) : ok("Healthy");
}

// withAlarms adds the alarms to the state of a stack that would otherwise look fine.
function withAlarms(state, { verdict, alarms }) {
  if (verdict !== "healthy" || alarms.length === 0) return state;
  return { tone: alarms[0].state.tone, text: `${state.text}, ${count(alarms.length, "alarm")}` };
}

// unitsOf returns the units that a node reports, and the instances that it should report.
function unitsOf(node, instances, conditions) {
  const units = new Map(node.units?.map((unit) => [unit.name, unit]));
  for (const { unit, service } of instances) units.set(unit, { ...units.get(unit), name: unit, service });

  const troubled = new Set(conditions.filter((c) => c.severity === "degraded").map((c) => c.unit));
  const state = (unit) => (node.state === "missing" ? bad("unknown") : unitState(unit, !troubled.has(unit.name)));
  return [...units.values()].map((unit) => ({ ...unit, node: node.name, label: shortUnit(unit.name), state: state(unit) }));
}

export const unitsOfService = (stack, service) => stack.units.filter((unit) => unit.service === service);

// nodesOfService returns the names of the nodes on which a service or a task runs.
export function nodesOfService(stack, { name, running }) {
  return [...new Set([...unitsOfService(stack, name).map((unit) => unit.node), running?.node].filter(Boolean))];
}

export const hostsOf = ({ urls = [] }) => [...new Set(urls.map((url) => url.replace("https://", "").split("/")[0]))];

// shardOf returns the number of the shard if the unit is a member of the Redis Cluster.
export const shardOf = (unit) => unit.name.match(/^redis-(\d+)\.service$/)?.[1];

// ownerOf returns the page and the name of what a service belongs to. Names from Compose files have no underscore.
export function ownerOf(service) {
  const [, name = service, page = "services"] = service.match(/^(.+)_(redis|postgres)/) ?? [];
  return { page, name };
}

// serversOf returns the database servers on a page.
export const serversOf = (stack, page) => ({ redis: stack.redisServers, postgres: stack.postgres })[page] ?? [];
