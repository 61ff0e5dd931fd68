import { events } from "../data/feeds.js";
import { stackQueries } from "../data/prometheus.js";
import { bytes, count, none, sum } from "../format.js";
import { html } from "../html.js";
import { Apps, Databases } from "../parts/apps.js";
import { ago, Card, code, Facts, Loaded, prose } from "../parts/basics.js";
import { Charts } from "../parts/charts.js";
import { Conditions, Operations } from "../parts/conditions.js";
import { Zones } from "../parts/zones.js";
import { href } from "../route.js";
import { EventTable } from "./events.js";

const lastEvents = 6;

function Tiles({ stack: { nodes, services, etcd, backups } }) {
  const tile = (page, title, value, note) => html`
    <a class="card tile" href=${href(page)}>${title}<strong>${value}</strong><small>${note}</small></a>`;
  const part = (good, all) => html`<span class=${good < all ? "short" : ""}>${good}</span><small> of ${all}</small>`;
  const instances = part(sum(services, (s) => Math.min(s.ready, s.instances)), sum(services, (s) => s.instances));
  const zones = new Set(nodes.map((node) => node.zone));
  return html`
    <div class="tiles">
      ${tile("nodes", "Nodes up", part(nodes.filter((node) => !node.missing).length, nodes.length), count(zones.size, "zone"))}
      ${tile("services", "Instances ready", instances, count(services.length, "service"))}
      ${tile("nodes", "etcd members", part(etcd.healthy, etcd.members), etcd.leader ? `${etcd.leader} leads` : "no leader")}
      ${tile("backups", "Last backup", ago(backups?.last?.time), backups?.last ? bytes(backups.last.size) : "none yet")}
    </div>`;
}

export function Overview({ stack }) {
  const facts = {
    Endpoint: code(stack.endpoint.address),
    "Next certificate expires": stack.certificate ? `${stack.certificate.expires.slice(0, 10)} (${stack.certificate.owner})` : none,
  };
  for (const [name, rows] of Map.groupBy(stack.kinds ?? [], (row) => row.name)) facts[name] = rows.map((row) => html`<p>${prose(row.text)}</p>`);
  return html`
    <h1 class="unseen">Overview</h1>
    <${Conditions} of=${stack} />
    <${Operations} stack=${stack} />
    <${Apps} stack=${stack} />
    <${Databases} stack=${stack} />
    <${Tiles} stack=${stack} />
    <${Zones} stack=${stack} />
    <${Charts} stack=${stack} live=${(used) => used.ofStack()} queries=${stackQueries} />
    <${Card} title="Latest events" tools=${html`<a href=${href("events")}>All events</a>`}>
      <${Loaded} feed=${events}>${(all) => html`<${EventTable} events=${all.filter((event) => !event.detail).slice(0, lastEvents)} />`}<//>
    <//>
    <${Card} title="Stack"><${Facts} of=${facts} /><//>`;
}
