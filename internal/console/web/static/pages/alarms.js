import { change, may, withQuery } from "../data/api.js";
import { alarms } from "../data/feeds.js";
import { alarmState } from "../data/states.js";
import { dateAndTime, list, none } from "../format.js";
import { html } from "../html.js";
import { Action, Field } from "../parts/actions.js";
import { ago, Badge, Card, code, Empty, Facts, Heading, Loaded, Problem, prose, several } from "../parts/basics.js";
import { Table } from "../parts/table.js";

const byID = ({ id }) => id;
const labelsOf = ({ labels = {} }) => several(Object.entries(labels).map((pair) => code(pair.join("="))));

function Silence({ alarm: { name, labels } }) {
  async function run({ hours, comment }) {
    await change("PUT", "v1/alarms/silences", { name, labels, seconds: Math.round(hours * 3600), comment });
    return `Silenced ${name}.`;
  }
  return html`
    <${Action} role="operator" label="Silence" title="Silence ${name}" run=${run}>
      <p>This stops the messages and the actions of this alarm for a while.</p>
      <${Field} label="Hours" name="hours" type="number" min="0.01" max="8760" step="any" required defaultValue="2" />
      <${Field} label="Comment" name="comment" />
    <//>`;
}

function EndSilence({ silence: { id, name } }) {
  async function run() {
    await change("DELETE", withQuery("v1/alarms/silences", { id }));
    return `Ended the silence of ${name}.`;
  }
  return html`
    <${Action} role="operator" label="End" title="End the silence of ${name}" run=${run}><p>It sends messages and acts again.</p><//>`;
}

function show({ enabled, problem, firing, silences, rules, receivers }) {
  if (!enabled) {
    const hint = "Add `devctl:monitoring` to the spec and run `devctl up`, to get alarms and charts with history.";
    return html`<${Card}><${Empty} title="Monitoring is off" hint=${hint} /><//>`;
  }
  const alarmColumns = {
    Alarm: (alarm) => html`<strong>${alarm.name}</strong><p>${prose(alarm.summary)}</p>`,
    Severity: (alarm) => html`<${Badge} state=${alarmState(alarm)} />`,
    Labels: labelsOf,
    Started: (alarm) => ago(alarm.since),
    Actions: may("operator") && ((alarm) => !alarm.silenced && html`<${Silence} alarm=${alarm} />`),
  };
  const silenceColumns = {
    Alarm: (silence) => silence.name,
    Labels: labelsOf,
    Until: (silence) => dateAndTime(silence.until),
    Comment: (silence) => silence.comment ?? none,
    Actions: may("operator") && ((silence) => html`<${EndSilence} silence=${silence} />`),
  };
  const facts = {
    "Sent to": receivers?.length > 0 ? list(receivers) : "no receiver",
    Rules: several(rules?.map((rule) => html`<span class="chip">${rule}</span>`)),
  };
  return html`
    <${Card} title="Firing">
      <${Problem} title="The alarms are unknown." text=${problem} />
      ${!problem && html`<${Table} rows=${firing} columns=${alarmColumns} id=${byID} empty="No alarm fires" />`}
    <//>
    ${silences?.length > 0 && html`<${Card} title="Silences"><${Table} rows=${silences} columns=${silenceColumns} id=${byID} /><//>`}
    <${Card} title="Settings"><${Facts} of=${facts} /><//>`;
}

export const Alarms = () => html`<${Heading} title="Alarms" /><${Loaded} feed=${alarms}>${show}<//>`;
