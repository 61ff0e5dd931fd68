import { change, get, may, withQuery } from "../data/api.js";
import { redisServers, redisUsage } from "../data/feeds.js";
import { clusterQueries, redisQueries } from "../data/prometheus.js";
import { shardOf, unitsOfService } from "../data/stack.js";
import { ok, warn, worstFirst } from "../data/states.js";
import { useStore } from "../data/store.js";
import { bytes, count, dateAndTime, list, MiB } from "../format.js";
import { html, useMemo, useState } from "../html.js";
import { Action, Choice, Field } from "../parts/actions.js";
import {
  ago, Badge, Card, code, Facts, Failure, Heading, isLog, link, Loaded, Log, nodeChip, NotFound, Problem, prose, several,
} from "../parts/basics.js";
import { Charts } from "../parts/charts.js";
import { Conditions } from "../parts/conditions.js";
import { shareMeter } from "../parts/meters.js";
import { stateCell, Table } from "../parts/table.js";
import { Workload } from "../parts/units.js";
import { href } from "../route.js";

// The first policy is the default.
const policies = [
  "noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
];
const eviction = "maxmemory-policy";

const policyOf = (server) => server.serviceSettings?.[eviction] ?? server.settings?.[eviction] ?? policies[0];

// problemLine sums up a problem that is the log of a member.
function problemLine(stack, { name, problem }) {
  if (!isLog(problem)) return problem;
  const [worst] = worstFirst(unitsOfService(stack, `${name}_redis`));
  return worst ? `Its member on ${worst.node} does not start.` : "A member does not start.";
}

const sizeOf = (fields) => ({ memory: Math.round(fields.memory * MiB), replicas: Number(fields.replicas) });

function SizeFields({ memory = 64 * MiB, replicas = 0 }) {
  return html`
    <${Field} label="Memory in MiB" name="memory" type="number" min="3" max="1048576" step="any" required defaultValue=${memory / MiB} />
    <${Field} label="Replicas" name="replicas" type="number" min="0" required defaultValue=${replicas} help="They can take over." />`;
}

function Create() {
  async function run(fields, request) {
    const server = { name: fields.name, ...sizeOf(fields), durable: "durable" in fields };
    if (fields.policy !== policies[0]) server.settings = { [eviction]: fields.policy };
    await change("POST", withQuery("v1/redis", { request }), server);
    return `Creating ${fields.name}.`;
  }
  return html`
    <${Action} role="operator" label="Create server" title="Create server" look="primary" run=${run}>
      <${Field} label="Name" name="name" required autocapitalize="none" help="Lowercase letters, digits and hyphens, without a hyphen at either end." />
      <${SizeFields} />
      <${Choice} label="Eviction policy" name="policy" values=${policies}
        help="With noeviction, a full server refuses writes. A cache needs allkeys-lru." />
      <label><input type="checkbox" name="durable" /> Write to the disk before a write is confirmed (slower)</label>
    <//>`;
}

// awaitDrop waits until the controllers have saved and deleted a server. It throws if they keep the server.
async function awaitDrop(drop) {
  const { kind, name, begun } = drop;
  while (drop.step && !["done", "failed"].includes(drop.step)) {
    await new Promise((resolve) => setTimeout(resolve, 500));
    const { backups } = await get("v1/status");
    drop = backups.drops?.find((d) => d.kind === kind && d.name === name && new Date(d.begun) >= new Date(begun)) ?? drop;
  }
  if (drop.step !== "failed") return;
  const error = new Error(`Nothing was deleted, because ${name} cannot be backed up first: ${drop.problem}`);
  throw Object.assign(error, { hint: `Try again. \`devctl redis delete ${name} --no-backup\` deletes the data without a backup.` });
}

function ServerActions({ server: { name, memory, replicas = 0, deleted, users, state, expires, environment } }) {
  async function resize(fields) {
    // Another user or an alarm may have changed the other value since the dialog opened.
    const edited = Object.entries(sizeOf(fields)).filter(([key, value]) => value !== { memory, replicas }[key]);
    if (edited.length === 0) return "Nothing was changed.";
    await change("PUT", "v1/redis", { name, ...Object.fromEntries(edited) });
    return `Resizing ${name}.`;
  }
  async function remove(fields) {
    if (fields.name !== name) throw new Error("The name does not match. Nothing was deleted.");
    await awaitDrop(await change("DELETE", withQuery("v1/redis", { name })));
    if (location.hash === href("redis", name)) location.assign(href("redis")); // the user may have gone elsewhere
    return `Deleting ${name}.`;
  }
  const inUse = users.length > 0 && state.tone !== "bad"; // the controllers do delete a server that has lost its data
  const removal = inUse
    ? html`<p>${prose(`It is in use by ${list(users)}. First remove \`x-devctl.redis\` there, and run \`devctl deploy\`.`)}</p>`
    : html`
      <p>${expires || environment
        ? "This deletes the server. It is in no backup, so its keys are lost."
        : "This disconnects its clients, saves its keys in a backup, and deletes the server."}</p>
      <${Field} label="Type its name to confirm" name="name" required autocapitalize="none" />`;
  return !deleted && html`
    <${Action} role="operator" label="Resize" title="Resize ${name}" run=${resize}>
      <p>The server may restart. It keeps its data and its address.</p>
      <${SizeFields} memory=${memory} replicas=${replicas} />
    <//>
    <${Action} role="operator" label="Delete" title="Delete ${name}" look="danger" run=${!inUse && remove}>${removal}<//>`;
}

// ServerURL only reads the password when the user asks for it.
function ServerURL({ stack, server: { name, port, tls, open } }) {
  const [{ password, error }, setAnswer] = useState({});
  const show = () => get(withQuery("v1/redis", { name })).then(([server]) => setAnswer({ ...server }), (error) => setAnswer({ error }));
  const login = open ? "" : `default:${password ?? "xxxxx"}@`;
  const url = `${tls === "required" ? "rediss" : "redis"}://${login}${stack.endpoint.address}:${port}`;
  const toggle = html`<button onClick=${password ? () => setAnswer({}) : show}>${password ? "Hide password" : "Show password"}</button>`;
  return html`
    ${several([code(url), !open && may("operator") && toggle])}
    ${error && html`<${Failure} error=${error} />`}`;
}

function ServerFacts({ stack, server }) {
  const { data, error } = useStore(useMemo(() => redisUsage(server.name), [server.name]));
  const usage = error ? undefined : data; // a server that does not respond has no known usage
  const facts = {
    Memory: usage ? shareMeter(usage.used, server.memory) : bytes(server.memory),
    Keys: usage?.keys.toLocaleString("en"),
    "Eviction policy": policyOf(server),
    Engine: server.engine === "valkey" ? "Valkey" : "Redis",
    Primary: link("nodes", server.node),
    Replicas: server.replicas ?? 0,
    "Used by": several(server.users.map((user) => link("services", user))),
    Durable: server.durable ? "yes" : "no",
    TLS: server.tls,
    Created: ago(server.created),
    Expires: server.expires && dateAndTime(server.expires),
    URL: html`<${ServerURL} stack=${stack} server=${server} />`,
  };
  return html`<${Facts} of=${facts} />`;
}

function Cluster({ stack }) {
  const { shards, slotsAssigned, resharding, problems = [], state } = stack.cluster;
  const facts = {
    Address: code(`${stack.endpoint.address}:${stack.endpoint.port}`),
    Slots: `${slotsAssigned} of 16384`,
    "Changing to": resharding && `${count(resharding.shards, "shard")}, ${count(resharding.slotsLeft, "slot")} left to move`,
  };
  const columns = {
    Slots: (shard) => code(shard.slots),
    Primary: (shard) => link("nodes", shard.primary.node),
    Replicas: (shard) => several(shard.replicas?.map(({ node, inSync }) => nodeChip(node, inSync ? ok("in sync") : warn("not in sync")))),
  };
  const members = stack.units.filter(shardOf);
  return html`
    <${Card} title="Cluster" tools=${html`<${Badge} state=${state} />`}>
      ${problems.map((text) => html`<${Problem} text=${text} />`)}
      <${Facts} of=${facts} />
      <${Table} rows=${shards} columns=${columns} id=${(shard) => shard.slots || shard.primary.address} empty="No shards yet" />
    <//>
    <${Charts} title="Usage of the cluster" stack=${stack} live=${(used) => used.ofUnits(members)} queries=${clusterQueries} />`;
}

export function Redis({ stack }) {
  const columns = {
    Name: (server) => html`
      ${link("redis", server.name)}
      <p><small>${problemLine(stack, server)}</small></p>
      ${isLog(server.problem) && html`<${Log} text=${server.problem} />`}`,
    State: stateCell,
    Address: (server) => html`<code class="unbroken">${stack.endpoint.address}:${server.port}</code>`,
    Memory: (server) => bytes(server.memory),
    Primary: (server) => link("nodes", server.node),
    Replicas: (server) => server.replicas ?? 0,
    Actions: may("operator") && ((server) => html`<${ServerActions} server=${server} />`),
  };
  const table = () => html`
    <${Table} rows=${worstFirst(stack.redisServers)} columns=${columns}
      empty="No Redis servers" hint="Each server has its own address, password and memory." />`;
  return html`
    <${Heading} title="Redis"><${Create} /><//>
    <${Card} title="Servers"><${Loaded} feed=${redisServers}>${table}<//><//>
    ${stack.cluster && html`<${Cluster} stack=${stack} />`}`;
}

export function RedisServer({ stack, name }) {
  function show() {
    const server = stack.redisServers.find((server) => server.name === name);
    if (!server) return html`<${NotFound} name=${name} />`;
    return html`
      <${Heading} title=${name} state=${server.state}><${ServerActions} server=${server} /><//>
      <${Conditions} of=${server} />
      <${Card}>
        <${Problem} text=${problemLine(stack, server)} />
        ${isLog(server.problem) && html`<${Log} text=${server.problem} />`}
        <${ServerFacts} stack=${stack} server=${server} />
      <//>
      <${Workload} stack=${stack} service="${name}_redis" queries=${redisQueries(name)} />`;
  }
  return html`<${Loaded} feed=${redisServers}>${show}<//>`;
}
