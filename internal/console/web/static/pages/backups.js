import { change } from "../data/api.js";
import { backups } from "../data/feeds.js";
import { bad, busy, ok, warn } from "../data/states.js";
import { bytes, count } from "../format.js";
import { html } from "../html.js";
import { Action } from "../parts/actions.js";
import { ago, Badge, Card, Facts, Heading, link, Loaded, Problem, several } from "../parts/basics.js";
import { Table } from "../parts/table.js";
import { restorable } from "./postgres.js";

const partChip = ({ name, size }) => html`<span class="chip">${name} <small>${size > 0 && bytes(size)}</small></span>`;

const columns = {
  Name: (backup) => html`<code class="unbroken">${backup.name}</code>`,
  Taken: (backup) => ago(backup.time),
  Size: (backup) => html`<span class="unbroken">${bytes(backup.size)}</span>`,
  Parts: ({ parts = [], moreParts }) => several([...parts.map(partChip), ...(moreParts ? [`and ${moreParts} smaller`] : [])]),
  "Verified in full": ({ verification }) => { // a deletion only checks its own part
    if (!verification) return "not yet";
    return verification.damage ? html`<${Problem} title="Damaged:" text=${verification.damage} />` : ago(verification.time);
  },
};

const counts = { "Redis keys": "keys", "Missing parts": "missing" };

// columnsFor only adds the counts that one of the backups has.
function columnsFor(rows) {
  const all = { ...columns };
  for (const [title, field] of Object.entries(counts)) {
    if (rows.some((backup) => backup[field])) all[title] = (backup) => (backup[field] ?? 0).toLocaleString("en");
  }
  return all;
}

const postgresColumns = {
  Server: ({ server }) => link("postgres", server),
  "Restorable times": (archive) => html`${restorable(archive)}<${Problem} text=${archive.problem} />`,
};

function taskState(task) {
  if (!task.ended && task.step) return busy(`running: ${task.step}`);
  if (!task.ended) return busy(task.of ? `running: ${task.keys} of ${count(task.of, "key")}` : "running");
  if (task.problem) return bad("failed");
  return task.missing ? warn("incomplete") : ok("finished");
}

const progress = (task) => task && html`<${Badge} state=${taskState(task)} /> ${ago(task.ended ?? task.begun)}`;

async function backUp() {
  await change("POST", "v1/backup");
  return "The backup has started.";
}

export function Backups({ stack }) {
  const { last, backup, restore, verify, damage, backupProblem, snapshot, snapshotProblem } = stack.backups ?? {};
  const facts = {
    "Last backup": last ? ago(last.time) : "none yet",
    "Last attempt": progress(backup),
    "Last verification": progress(verify),
    "Last restore": progress(restore),
    "Snapshot of etcd": ago(snapshot),
  };
  const hint = "`devctl backup list` also shows those that the controllers do not have.";
  const table = (listed) => {
    const rows = !last || listed.some(({ name }) => name === last.name) ? listed : [last, ...listed]; // the status is newer
    return html`<${Table} rows=${rows} columns=${columnsFor(rows)} empty="No backups" hint=${hint} />`;
  };
  return html`
    <${Heading} title="Backups">
      <${Action} role="admin" label="Back up now" title="Back up now" look="primary" run=${backUp}>
        <p>The controllers take a backup, as they do on their schedule.</p>
      <//>
    <//>
    <${Card}>
      <${Problem} title="Backup:" text=${backup?.problem ?? backupProblem ?? backup?.missing} />
      <${Problem} title="Damage:" text=${damage} />
      <${Problem} title="Restore:" text=${restore?.problem} />
      <${Problem} title="Snapshot:" text=${snapshotProblem} />
      <${Facts} of=${facts} />
    <//>
    <${Card}><${Loaded} feed=${backups}>${table}<//><//>
    ${stack.postgresBackups && html`
      <${Card} title="PostgreSQL"><${Table} rows=${stack.postgresBackups} columns=${postgresColumns} id=${({ server }) => server} /><//>`}`;
}
