import { postgresQueries } from "../data/prometheus.js";
import { bad, ok, warn, worstFirst } from "../data/states.js";
import { bytes, dateAndTime, list } from "../format.js";
import { html } from "../html.js";
import { ago, Card, code, Facts, Heading, link, nodeChip, NotFound, several } from "../parts/basics.js";
import { Conditions } from "../parts/conditions.js";
import { stateCell, Table } from "../parts/table.js";
import { Workload } from "../parts/units.js";

const copyState = (state) => ({ down: bad, syncing: warn }[state] ?? ok)(state);
const copies = (server) => several(server.copies.map(({ node, state }) => nodeChip(node, copyState(state))));

// restorable shows the times to which a server can be restored.
export function restorable({ off, ranges }) {
  if (off) return "none: the spec has no devctl:backups.bucket";
  return ranges?.map(({ from, until }) => html`<p>${dateAndTime(from)} to ${dateAndTime(until)}</p>`) ?? "none yet";
}

export function Postgres({ stack }) {
  const columns = {
    Name: (server) => link("postgres", server.name),
    State: stateCell,
    Version: (server) => server.version,
    Address: (server) => code(`${stack.endpoint.address}:${server.port}`),
    Memory: (server) => bytes(server.memory),
    Members: copies,
  };
  const hint = "`devctl postgres create NAME` creates one.";
  return html`
    <${Heading} title="PostgreSQL" />
    <${Card}><${Table} rows=${worstFirst(stack.postgres)} columns=${columns} empty="No PostgreSQL servers" hint=${hint} /><//>`;
}

export function PostgresServer({ stack, name }) {
  const server = stack.postgres.find((server) => server.name === name);
  if (!server) return html`<${NotFound} name=${name} />`;
  const backups = stack.postgresBackups?.find((backups) => backups.server === name);
  const facts = {
    Address: code(`${stack.endpoint.address}:${server.port}`),
    Version: server.version,
    Memory: bytes(server.memory),
    Databases: list(server.databases?.map((database) => database.name)),
    Replication: server.replicas > 0 && (server.async ? "asynchronous" : "synchronous"),
    Created: ago(server.created),
    Members: copies(server),
    "Used by": several(server.users.map((user) => link("services", user))),
    "Restorable times": backups && restorable(backups),
  };
  return html`
    <${Heading} title=${name} state=${server.state} />
    <${Conditions} of=${server} />
    <${Card}><${Facts} of=${facts} /><//>
    <${Workload} stack=${stack} service="${name}_postgres" queries=${postgresQueries(name)} />`;
}
