// Joins the status and the inventory, and judges their parts. A state is { tone, text }.
import { compare, count, shortUnit } from "../format.js";

const tones = ["bad", "warn", "ok", "idle"];
export const [bad, warn, ok, idle] = tones.map((tone) => (text) => ({ tone, text }));

export function worstFirst(items) {
  return items.toSorted((a, b) => tones.indexOf(a.state.tone) - tones.indexOf(b.state.tone));
}

// describe returns the status with a state for each node, unit and service. Older controllers have no inventory and no alarms.
export function describe(status, inventory, alarms) {
  const assigned = Map.groupBy(inventory?.instances ?? [], (instance) => instance.node);
  const settings = new Map(inventory?.services?.map((service) => [service.name, service]));
  const nodes = [...(status.nodes ?? []), ...(status.missing ?? [])].sort((a, b) => compare(a.name, b.name)).map((node) => {
    const units = unitsOf(node, assigned.get(node.name) ?? []);
    const drained = inventory?.drained?.includes(node.name) ?? false;
    return { ...node, units, drained, missing: node.state === "missing", state: nodeState(node, drained) };
  });
  const problems = problemsOf(status, alarms);
  return {
    ...status,
    nodes,
    problems,
    state: stackState(status, problems),
    monitored: alarms?.enabled ?? false,
    units: nodes.flatMap((node) => node.units),
    services: (status.services ?? []).map((service) => ({ ...settings.get(service.name), ...service, state: serviceState(service) })),
    postgres: (status.postgres ?? []).map((server) => ({ ...server, copies: server.copies ?? [], state: postgresState(server) })),
  };
}

export const unitsOfService = (stack, service) => stack.units.filter((unit) => unit.service === service);

// shardOf returns the number of the shard if the unit is a member of the Redis Cluster.
export const shardOf = (unit) => unit.name.match(/^redis-(\d+)\.service$/)?.[1];

// ownerOf returns the page and the name of what a service belongs to. Names from Compose files have no underscore.
export function ownerOf(service) {
  const [, name = service, page = "services"] = service.match(/^(.+)_(redis|postgres)/) ?? [];
  return { page, name };
}

export const membersOfServer = (stack, name) => unitsOfService(stack, `${name}_redis`);

// redisState judges a Redis server. One that does not run has the state of its worst member, as on the other pages.
export function redisState(stack, { name, state, problem }) {
  if (state === "deleting") return idle(state);
  if (state === "running") return problem ? warn("degraded") : ok(state);
  const [worst] = worstFirst(membersOfServer(stack, name));
  return worst?.state.tone === "bad" ? worst.state : warn(state);
}

// clusterState judges the Redis Cluster. Its own state is "ok" as long as each shard has a primary.
export function clusterState({ redis: { state, shards, problems }, nodes, units }) {
  if (state !== "ok") return (state === "fail" ? bad : warn)(state);
  const lacksMember = nodes.some((node) => node.role === "data" && node.missing)
    || units.some((unit) => shardOf(unit) && unit.state.tone !== "ok")
    || shards?.some((shard) => shard.replicas?.some((replica) => !replica.inSync));
  return lacksMember || problems?.length > 0 ? warn("degraded") : ok(state);
}

export const hasCluster = (stack) => Boolean(stack.redis?.state) && stack.redis.state !== "none";

export function alarmState(alarm) {
  if (alarm.silenced) return idle("silenced");
  return (alarm.severity === "critical" ? bad : warn)(alarm.severity);
}

function problemsOf(status, alarms) {
  const firing = (alarms?.firing ?? []).filter((alarm) => !alarm.silenced);
  const tone = (text) => (status.outages?.includes(text) ? bad : status.notes?.includes(text) ? idle : warn);
  return worstFirst([
    ...(status.problems ?? []).map((text) => ({ text, state: tone(text)("problem") })),
    ...firing.map((alarm) => ({ text: alarm.summary, alarm: alarm.name, state: alarmState(alarm) })),
  ]);
}

function stackState(status, problems) {
  const verdict = status.verdict ?? olderVerdict(status);
  if (verdict === "down") return bad("Down");
  if (verdict === "degraded") return warn("Degraded");
  const alarms = problems.filter((problem) => problem.alarm);
  if (alarms.length > 0) return { tone: alarms[0].state.tone, text: `Healthy, ${count(alarms.length, "alarm")}` };
  return status.settled ? ok("Healthy") : warn("Deploying");
}

// olderVerdict is the verdict for controllers that send none. It follows WithVerdict in package api.
function olderVerdict(status) {
  const services = (status.services ?? []).filter((service) => !service.environment && !service.trigger);
  const states = [...services.map(serviceState), ...(status.postgres ?? []).map(postgresState)];
  if (!status.deployed || status.redis?.state === "fail" || states.some(({ tone }) => tone === "bad")) return "down";
  return status.healthy && !status.problems?.length ? "healthy" : "degraded";
}

// unitsOf returns the units that a node reports, and the instances that it should report.
function unitsOf(node, instances) {
  const units = new Map(node.units?.map((unit) => [unit.name, unit]));
  for (const { unit, service } of instances) units.set(unit, { ...units.get(unit), name: unit, service });
  return [...units.values()].map((unit) => ({ ...unit, node: node.name, label: shortUnit(unit.name), state: unitState(unit, node) }));
}

function unitState(unit, node) {
  if (node.state === "missing") return bad("unknown");
  if (unit.active === "active") return ok("running");
  if (unit.active === "failed" || unit.sub === "auto-restart") return bad("failed");
  return warn({ activating: "starting", deactivating: "stopping" }[unit.active] ?? (unit.active || "waiting"));
}

function nodeState(node, drained) {
  if (node.state === "missing") return bad("missing");
  if (node.state !== "ready") return warn(node.state);
  return drained ? warn("drained") : ok("ready");
}

function serviceState(service) {
  if (service.trigger) {
    if (service.running) return ok("running");
    return service.last?.error ? bad("failed") : idle(service.last ? "done" : "waiting");
  }
  if (service.stopped || service.instances === 0) return idle("stopped");
  if (service.ready >= service.instances) return ok("running");
  return service.ready > 0 ? warn("partly ready") : bad("not ready");
}

function postgresState(server) {
  const copies = (state) => (server.copies ?? []).filter((copy) => copy.state === state).length;
  if (server.deleted) return idle("deleting");
  if (copies("primary") === 0) return server.founder ? warn("starting") : bad("no primary");
  return copies("replica") < server.replicas ? warn("degraded") : ok("running");
}
