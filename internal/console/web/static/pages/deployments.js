import { change, may, withQuery } from "../data/api.js";
import { historyOf, releases } from "../data/feeds.js";
import { busy, ok } from "../data/states.js";
import { list, none, shortUnit } from "../format.js";
import { html } from "../html.js";
import { Action } from "../parts/actions.js";
import { ago, Badge, Card, Heading, Loaded } from "../parts/basics.js";
import { commitOf, currentRelease, difference, rollbackOf } from "../parts/services.js";
import { Table } from "../parts/table.js";

const tones = { adds: "ok", changes: "warn", removes: "bad" };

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

// question returns the content and the action of a rollback's dialog. left is the data that services would lack.
function question(history, release, left) {
  const { app, deployed, stopped = [] } = history;
  async function run() {
    try {
      const request = { number: release.number, base: deployed, allowDataLoss: left?.map(({ name }) => name).join() };
      await change("POST", app ? withQuery("v1/rollback", { app }) : "v1/rollback", request);
    } catch (error) {
      if (error.left) {
        const message = "Services would lack their data, so nothing was changed. To roll back without it, tick each box and confirm again.";
        throw Object.assign(new Error(message), { question: question(history, release, error.left) });
      }
      const now = error.status === 409 && (await historyOf(app));
      if (!now || now.deployed === deployed || now.app !== app) throw error;
      const message = "Another deployment came first, so nothing was changed. Check the changes above, and confirm again.";
      const target = now.releases.find(({ number }) => number === release.number);
      throw target ? Object.assign(new Error(message), { question: question(now, target) }) : error;
    }
    return `Rolling back to release ${release.number}.`;
  }
  const staying = stopped.filter((name) => Object.hasOwn(release.services, name));
  const children = html`
    <p>${release.commit ? html`It returns to commit ${commitOf(release)}.` : "Its commit is unknown."}</p>
    <${Changes} changes=${release.rollbackChanges ?? difference(history, release)} />
    ${release.tasks && html`<p>It does not run ${list(release.tasks)} again.</p>`}
    ${staying.map((name) => html`<p>Service ${name} stays stopped until you start it.</p>`)}
    <p>Data is not rolled back, so check that the older images can use it. Secrets keep their present values.</p>
    ${left?.map(({ name, text }) => html`
      <label><input type="checkbox" name=${name} required /> ${text}</label>`)}`;
  return { run, children };
}

function RollBack({ history, release }) {
  const title = `Roll back ${history.app ? `app ${history.app} ` : ""}to release ${release.number}`;
  return difference(history, release).length > 0
    && html`<${Action} role="operator" label="Roll back" title=${title} ...${question(history, release)} />`;
}

// RollingOut shows what a deployment changes, until it works and becomes a release.
function RollingOut({ history }) {
  const last = history.releases?.at(-1);
  const changes = difference(last ?? {}, history);
  return changes.length > 0 && html`
    <p><strong>#${(last?.number ?? 0) + 1}</strong> <${Badge} state=${busy("rolling out")} /></p>
    <${Changes} changes=${changes} />`;
}

function Releases({ history, settled }) {
  const current = currentRelease(history);
  const columns = {
    Release: (release) => html`
      <strong>#${release.number}</strong> ${release.failed && html`<span class="badge bad">${release.failed} failed</span>`}
      ${release === current && html`<${Badge} state=${ok("current")} />`} ${rollbackOf(release)}`,
    Deployed: (release) => ago(release.time),
    By: ({ user, caller }) => html`${user ?? none}<p><small>${caller}</small></p>`,
    Commit: (release) => html`${commitOf(release) ?? none}<p><small>${release.commit?.subject}</small></p>`,
    Changes: ({ changes, services }) => (changes ? html`<${Changes} changes=${changes} />` : outline(services)),
    Actions: may("operator") && ((release) => html`<${RollBack} history=${history} release=${release} />`),
  };
  const hint = "A deployment of your services becomes a release once it works.";
  return html`
    <${Card} title=${history.app && `App ${history.app}`}>
      ${!settled && html`<${RollingOut} history=${history} />`}
      <${Table} rows=${history.releases?.toReversed()} columns=${columns} id=${(release) => release.number} empty="No releases" hint=${hint} />
    <//>`;
}

export function Deployments({ stack: { settled, rollback } }) {
  return html`
    <${Heading} title="Deployments" state=${!settled && busy("not settled")} />
    ${rollback && html`
      <${Card} title="The last deployment was undone: ${rollback.service ?? shortUnit(rollback.unit)} failed on ${rollback.node}" tone="bad">
        <pre>${rollback.log}</pre>
      <//>`}
    <${Loaded} feed=${releases}>${(all) => all.map((history) => html`<${Releases} key=${history.app} history=${history} settled=${settled} />`)}<//>`;
}
