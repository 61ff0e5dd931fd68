import { change, get, may, withQuery } from "../data/api.js";
import { redisServers } from "../data/feeds.js";
import { clusterQueries, redisQueries } from "../data/prometheus.js";
import { bad, idle, ok, shardOf, warn, worstFirst } from "../data/stack.js";
import { bytes, count, dateAndTime, MiB } from "../format.js";
import { html, useState } from "../html.js";
import { Action, Field } from "../parts/actions.js";
import { ago, Badge, Card, code, Facts, Failure, Heading, link, Loaded, nodeChip, NotFound, Problem, several } from "../parts/basics.js";
import { Charts } from "../parts/charts.js";
import { stateCell, Table } from "../parts/table.js";
import { Workload } from "../parts/units.js";
import { href } from "../route.js";

function serverState({ state, problem }) {
  if (state === "running") return problem ? warn("degraded") : ok(state);
  return state === "deleting" ? idle(state) : warn(state);
}

const sizeOf = (fields) => ({ memory: Math.round(fields.memory * MiB), replicas: Number(fields.replicas) });

function SizeFields({ memory = 64 * MiB, replicas = 0 }) {
  return html`
    <${Field} label="Memory in MiB" name="memory" type="number" min="1" max="1048576" step="any" required defaultValue=${memory / MiB} />
    <${Field} label="Replicas" name="replicas" type="number" min="0" required defaultValue=${replicas} help="They can take over." />`;
}

function Create() {
  async function run(fields, request) {
    await change("POST", withQuery("v1/redis", { request }), { name: fields.name, ...sizeOf(fields), durable: "durable" in fields });
    return `Creating ${fields.name}.`;
  }
  return html`
    <${Action} role="operator" label="Create server" title="Create server" look="primary" run=${run}>
      <${Field} label="Name" name="name" required autocapitalize="none" help="Lowercase letters, digits and hyphens." />
      <${SizeFields} />
      <label><input type="checkbox" name="durable" /> Write to the disk before a write is confirmed (slower)</label>
    <//>`;
}

function ServerActions({ server: { name, memory, replicas = 0, deleted } }) {
  async function resize(fields) {
    // Another user or an alarm may have changed the other value since the dialog opened.
    const edited = Object.entries(sizeOf(fields)).filter(([key, value]) => value !== { memory, replicas }[key]);
    if (edited.length === 0) return "Nothing was changed.";
    await change("PUT", "v1/redis", { name, ...Object.fromEntries(edited) });
    return `Resizing ${name}.`;
  }
  async function remove(fields) {
    if (fields.name !== name) throw new Error("The name does not match. Nothing was deleted.");
    await change("DELETE", withQuery("v1/redis", { name }));
    location.assign(href("redis"));
    return `Deleting ${name}.`;
  }
  return !deleted && html`
    <${Action} role="operator" label="Resize" title="Resize ${name}" run=${resize}>
      <p>The server may restart. It keeps its data and its address.</p>
      <${SizeFields} memory=${memory} replicas=${replicas} />
    <//>
    <${Action} role="operator" label="Delete" title="Delete ${name}" look="danger" run=${remove}>
      <p>This deletes the server and all of its data.</p>
      <${Field} label="Type its name to confirm" name="name" required autocapitalize="none" />
    <//>`;
}

// Password only reads the secret when the user asks for it.
function Password({ name }) {
  const [{ password, error }, setAnswer] = useState({});
  const show = () => get(withQuery("v1/redis", { name })).then(([server]) => setAnswer({ ...server }), (error) => setAnswer({ error }));
  return html`
    ${password && html`<p>${code(password)}</p>`}
    <button onClick=${password ? () => setAnswer({}) : show}>${password ? "Hide password" : "Show password"}</button>
    ${error && html`<${Failure} error=${error} />`}`;
}

function Cluster({ stack }) {
  const { state, shards, slotsAssigned, resharding, problems = [] } = stack.redis;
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
    <${Card} title="Cluster" tools=${html`<${Badge} state=${({ ok, fail: bad }[state] ?? warn)(state)} />`}>
      ${problems.map((text) => html`<${Problem} text=${text} />`)}
      <${Facts} of=${facts} />
      <${Table} rows=${shards} columns=${columns} id=${(shard) => shard.slots || shard.primary.address} empty="No shards yet" />
    <//>
    <${Charts} title="Usage of the cluster" stack=${stack} live=${(used) => used.ofUnits(members)} queries=${clusterQueries} />`;
}

export function Redis({ stack }) {
  const columns = {
    Name: (server) => html`${link("redis", server.name)}<p><small>${server.problem}</small></p>`,
    State: stateCell,
    Address: (server) => code(`${stack.endpoint.address}:${server.port}`),
    Memory: (server) => bytes(server.memory),
    Node: (server) => link("nodes", server.node),
    Replicas: (server) => server.replicas ?? 0,
    Actions: may("operator") && ((server) => html`<${ServerActions} server=${server} />`),
  };
  const table = (servers) => html`
    <${Table} rows=${worstFirst(servers.map((server) => ({ ...server, state: serverState(server) })))} columns=${columns}
      empty="No Redis servers" hint="Each server has its own address, password and memory." />`;
  return html`
    <${Heading} title="Redis"><${Create} /><//>
    <${Card} title="Servers"><${Loaded} feed=${redisServers}>${table}<//><//>
    ${stack.redis.state && stack.redis.state !== "none" && html`<${Cluster} stack=${stack} />`}`;
}

export function RedisServer({ stack, name }) {
  function show(servers) {
    const server = servers.find((server) => server.name === name);
    if (!server) return html`<${NotFound} name=${name} />`;
    const facts = {
      Address: code(`${stack.endpoint.address}:${server.port}`),
      Memory: bytes(server.memory),
      Primary: link("nodes", server.node),
      Replicas: server.replicas ?? 0,
      Durable: server.durable ? "yes" : "no",
      TLS: server.tls,
      Created: ago(server.created),
      Expires: server.expires && dateAndTime(server.expires),
      Password: server.open ? "not needed" : may("operator") && html`<${Password} name=${name} />`,
    };
    return html`
      <${Heading} title=${name} state=${serverState(server)}><${ServerActions} server=${server} /><//>
      <${Card}><${Problem} text=${server.problem} /><${Facts} of=${facts} /><//>
      <${Workload} stack=${stack} service="${name}_redis" queries=${redisQueries(name)} />`;
  }
  return html`<${Loaded} feed=${redisServers}>${show}<//>`;
}
