// The start of the overview: the services of the project and of each app, and their databases.
import { releases } from "../data/feeds.js";
import { isTroubled, worstFirst } from "../data/states.js";
import { useStore } from "../data/store.js";
import { compare, count } from "../format.js";
import { html } from "../html.js";
import { href } from "../route.js";
import { ago, Card, link, several } from "./basics.js";
import { addresses, commitOf, currentRelease, placement, readiness, rollbackOf } from "./services.js";
import { stateCell, Table } from "./table.js";

// troubleFirst keeps a stopped service in its place.
function troubleFirst(rows) {
  return [...worstFirst(rows.filter(isTroubled)), ...rows.filter((row) => !isTroubled(row))];
}

function Release({ history }) {
  const release = history && currentRelease(history);
  return release && html`
    <a href=${href("deployments")}>Release #${release.number}</a>
    ${rollbackOf(release)}
    ${commitOf(release)}
    <small>${release.time && ago(release.time)}${release.user && ` by ${release.user}`}</small>`;
}

export function Apps({ stack }) {
  const histories = useStore(releases).data;
  const columns = {
    Name: (service) => link("services", service.name),
    State: stateCell,
    Nodes: (service) => placement(stack, service),
    Address: (service) => addresses(stack, service),
    Ready: readiness,
  };
  const lasting = stack.services.filter((service) => !service.environment).sort((a, b) => Boolean(a.trigger) - Boolean(b.trigger));
  const card = ([app, services]) => html`
    <${Card} key=${app} title=${app ? `App ${app}` : "Services"} look="aligned"
      tools=${html`<${Release} history=${histories?.find((history) => (history.app ?? "") === app)} />`}>
      <${Table} rows=${troubleFirst(services)} columns=${columns} />
    <//>`;
  return [...Map.groupBy(lasting, (service) => service.app ?? "")].sort(([a], [b]) => compare(a, b)).map(card);
}

// Databases leaves out the servers of environments and of the public page.
export function Databases({ stack }) {
  const rowsOf = (page, servers, engine) => servers.filter((server) => !server.environment && !server.expires).map((server) => {
    return { ...server, id: `${page}/${server.name}`, to: href(page, server.name), engine: engine(server), primaries: [server.node] };
  });
  const rows = [
    ...rowsOf("postgres", stack.postgres, (server) => `PostgreSQL ${server.version}`),
    ...rowsOf("redis", stack.redisServers, (server) => (server.engine === "valkey" ? "Valkey" : "Redis")),
  ].sort((a, b) => (b.users.length > 0) - (a.users.length > 0));
  if (stack.cluster) {
    const { state, shards } = stack.cluster;
    const primaries = [...new Set(shards?.map((shard) => shard.primary.node))];
    rows.push({ id: "cluster", name: "Redis Cluster", to: href("redis"), engine: count(shards?.length ?? 0, "shard"), state, primaries });
  }

  const columns = {
    Name: (row) => html`<a href=${row.to}>${row.name}</a> <small>${row.engine}</small>`,
    State: stateCell,
    Primary: (row) => several(row.primaries.filter(Boolean).map((node) => link("nodes", node))),
    "Used by": (row) => several(row.users?.map((name) => link("services", name))),
  };
  return rows.length > 0 && html`
    <${Card} title="Databases" look="aligned"><${Table} rows=${troubleFirst(rows)} columns=${columns} id=${(row) => row.id} /><//>`;
}
