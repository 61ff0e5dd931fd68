import { html, useState } from "../html.js";
import { Badge, Empty } from "./basics.js";

const firstRows = 100;

export const stateCell = (row) => html`<${Badge} state=${row.state} />`;

// Table takes a function for each column, by its title. It leaves out a column that is false.
// id names a row, so that it keeps the focus when others come and go.
export function Table({ rows, columns, id = (row) => row.name, empty, hint }) {
  const [limit, setLimit] = useState(firstRows);
  if (!rows?.length) return html`<${Empty} title=${empty} hint=${hint} />`;
  const shown = Object.entries(columns).filter(([, cell]) => cell);
  return html`
    <table>
      <thead><tr>${shown.map(([title]) => html`<th scope="col" data-title=${title}>${title}</th>`)}</tr></thead>
      <tbody>
        ${rows.slice(0, limit).map((row) => html`
          <tr key=${id(row)}>${shown.map(([title, cell]) => html`<td data-title=${title}><div>${cell(row)}</div></td>`)}</tr>`)}
      </tbody>
    </table>
    ${rows.length > limit && html`<footer><button onClick=${() => setLimit(Infinity)}>Show all ${rows.length}</button></footer>`}`;
}
