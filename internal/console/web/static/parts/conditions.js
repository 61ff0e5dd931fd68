// What is wrong with the stack or with one thing, and what to do.
import { isTroubled, severityState, worstFirst } from "../data/states.js";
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

// Conditions lists those of a thing or of the stack. It leaves out an alarm that only repeats one.
export function Conditions({ of: { name, state, conditions, alarms = [] } }) {
  const codes = new Set(conditions.map((c) => c.code).filter(Boolean));
  const ofCondition = (c) => ({ ...c, state: severityState(c), more: (!name || c.subject !== name) && subjectLink(c) });
  const ofAlarm = (alarm) => ({ ...alarm, message: alarm.summary, more: html`<a href=${href("alarms")}>${alarm.name}</a>` });
  const rows = worstFirst([
    ...conditions.filter((c) => !isRoutine(c)).map(ofCondition),
    ...alarms.filter((alarm) => !codes.has(alarm.labels?.code)).map(ofAlarm),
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
