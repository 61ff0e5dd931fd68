// What is wrong with the stack or with one thing, and what to do.
import { session } from "../data/api.js";
import { busy, isTroubled, severityState, worstFirst } from "../data/states.js";
import { html } from "../html.js";
import { href } from "../route.js";
import { Card, link, prose, serviceLink } from "./basics.js";

const firstRows = 6;

// The states already say that units change.
const isRoutine = ({ code }) => ["deploying", "instance-changing", "unit-changing", "addon-changing"].includes(code);

function subjectLink({ about, subject, node }) {
  if (subject && about === "service") return serviceLink(subject);
  if (subject && ["postgres", "redis"].includes(about)) return link(about, subject);
  if (subject && about === "volume") return html`<a href=${href("volumes")}>${subject}</a>`;
  return node && link("nodes", node);
}

function item({ state, message, next, more }) {
  return html`<li class="dot ${state.tone}"><span>${prose(message)}${next && html`<small>${prose(next)}</small>`}</span>${more}</li>`;
}

// An alarm that many codes share has the code as a label.
const raises = ({ code }, { name, labels }) => session.value.alarms[code] === name && (labels?.code ?? code) === code;

// Conditions lists those of a thing, or the groups of the stack. It leaves out an alarm that only repeats one.
export function Conditions({ of: { name, state, conditions, groups = conditions, alarms = [] } }) {
  const ofCondition = (c) => ({ ...c, state: severityState(c), more: (!name || c.subject !== name) && subjectLink(c) });
  const ofAlarm = (alarm) => ({ ...alarm, message: alarm.summary, more: html`<a href=${href("alarms")}>${alarm.name}</a>` });
  const rows = worstFirst([
    ...groups.filter((c) => !isRoutine(c)).map(ofCondition),
    ...alarms.filter((alarm) => !groups.some((c) => !isRoutine(c) && raises(c, alarm))).map(ofAlarm),
  ]);
  if (rows.length === 0) return null;

  const rest = rows.slice(firstRows);
  const troubled = isTroubled(rows[0]);
  return html`
    <${Card} title=${troubled ? "Problems" : "Notes"} tone=${troubled ? state.tone : ""}>
      <ul class="problems">${rows.slice(0, firstRows).map(item)}</ul>
      ${rest.length > 0 && html`<details><summary>${rest.length} more</summary><ul class="problems">${rest.map(item)}</ul></details>`}
    <//>`;
}

// Operations lists the backups, restores, deletions, moves and turns that have not ended.
export function Operations({ stack: { operations = [] } }) {
  const row = ({ action, subject, holder, step, next }) =>
    item({ state: busy(step), message: `The ${action} of ${subject}${holder ? ` by ${holder}` : ""}: ${step}`, next });
  return operations.length > 0 && html`<${Card} title="Running"><ul class="problems">${operations.map(row)}</ul><//>`;
}
