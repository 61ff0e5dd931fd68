import { events } from "../data/feeds.js";
import { bad, idle, warn } from "../data/states.js";
import { contains, dateAndTime } from "../format.js";
import { html, useState } from "../html.js";
import { Badge, Card, Filter, Heading, link, Loaded, prose } from "../parts/basics.js";
import { Table } from "../parts/table.js";

const columns = {
  Time: ({ time }) => html`<time>${dateAndTime(time)}</time>`,
  Level: ({ level }) => html`<${Badge} state=${({ error: bad, warning: warn }[level] ?? idle)(level)} />`,
  Message: ({ message }) => prose(message),
  Node: ({ node }) => link("nodes", node),
};

export const EventTable = ({ events }) => html`<${Table} rows=${events} columns=${columns} id=${({ seq }) => seq} empty="No events" />`;

export function Events() {
  const [filter, setFilter] = useState("");
  const [details, setDetails] = useState(false);
  const matches = ({ level, node, unit, message, detail }) => (details || !detail) && contains([level, node, unit, message].join(" "), filter);
  return html`
    <${Heading} title="Events">
      <label><input type="checkbox" checked=${details} onChange=${({ target }) => setDetails(target.checked)} /> Show units and files</label>
      <${Filter} label="Filter events" value=${filter} onChange=${setFilter} />
    <//>
    <${Card}><${Loaded} feed=${events}>${(all) => html`<${EventTable} events=${all.filter(matches)} />`}<//><//>`;
}
