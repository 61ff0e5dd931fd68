import { change, may } from "../data/api.js";
import { releases } from "../data/feeds.js";
import { ok, warn } from "../data/stack.js";
import { list, shortUnit } from "../format.js";
import { html } from "../html.js";
import { Action } from "../parts/actions.js";
import { ago, Badge, Card, Heading, Loaded } from "../parts/basics.js";
import { Table } from "../parts/table.js";

const tones = { adds: "ok", changes: "warn", removes: "bad" };

// difference returns the changes that lead from the services of one release to those of another.
function difference(...pair) {
  const [before, after] = pair.map(({ services }) => new Map(Object.entries(services ?? {})));
  return [...new Set([...before.keys(), ...after.keys()])].sort().flatMap((service) => {
    if (before.get(service) === after.get(service)) return [];
    if (!after.has(service)) return { service, action: "removes" };
    return { service, action: before.has(service) ? "changes" : "adds" };
  });
}

function Changes({ changes }) {
  const item = ({ service, action, details }) => html`
    <li>
      <span class="badge ${tones[action]}">${action}</span> ${service}
      ${details?.map((text) => html`<p><small>${text}</small></p>`)}
    </li>`;
  return html`<ul class="changes">${changes.map(item)}</ul>`;
}

// outline stands for the changes of a release if the one before it is no longer kept.
const outline = (services) => `Services: ${list(Object.keys(services ?? {}))}`;

function RollBack({ history, release }) {
  async function run() {
    await change("POST", "v1/rollback", { number: release.number, base: history.deployed });
    return `Rolling back to release ${release.number}.`;
  }
  const changes = difference(history, release);
  return changes.length > 0 && html`
    <${Action} role="operator" label="Roll back" title="Roll back to release ${release.number}" run=${run}>
      <${Changes} changes=${changes} />
      ${release.tasks && html`<p>It does not run ${list(release.tasks)} again.</p>`}
      <p>Data stays as it is, so check that the older images can use it. Secrets return to their old values.</p>
    <//>`;
}

function Releases({ history }) {
  const rows = (history.releases ?? []).toReversed();
  const current = rows.find((release) => difference(history, release).length === 0);
  const columns = {
    Release: (release) => html`<strong>#${release.number}</strong> ${release === current && html`<${Badge} state=${ok("current")} />`}`,
    Deployed: (release) => ago(release.time),
    Changes: ({ changes, services }) => (changes ? html`<${Changes} changes=${changes} />` : outline(services)),
    Actions: may("operator") && ((release) => html`<${RollBack} history=${history} release=${release} />`),
  };
  const hint = "A deployment of your services becomes a release once it works.";
  return html`<${Table} rows=${rows} columns=${columns} id=${(release) => release.number} empty="No releases" hint=${hint} />`;
}

export function Deployments({ stack: { settled, rollback } }) {
  return html`
    <${Heading} title="Deployments" state=${!settled && warn("not settled")} />
    ${rollback && html`
      <${Card} title="The last deployment was undone: ${shortUnit(rollback.unit)} failed on ${rollback.node}" tone="bad">
        <pre>${rollback.log}</pre>
      <//>`}
    <${Card}><${Loaded} feed=${releases}>${(history) => html`<${Releases} history=${history} />`}<//><//>`;
}
