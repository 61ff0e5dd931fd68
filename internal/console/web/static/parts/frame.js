// What surrounds each page.
import { session } from "../data/api.js";
import { status } from "../data/feeds.js";
import { idle, isTroubled } from "../data/states.js";
import { clock, useStore } from "../data/store.js";
import { duration } from "../format.js";
import { html, useState } from "../html.js";
import { href } from "../route.js";
import { Badge, Failure } from "./basics.js";

const oldAfter = 5000;

// The outlines of the icons, in a square of 20 by 20.
const icons = {
  overview: "M3 3h6v6H3zM12 3h5v6h-5zM3 12h6v5H3zM12 12h5v5h-5z",
  nodes: "M3 3h14v6H3zM3 11h14v6H3zM6 6h1M6 14h1",
  services: "M10 2l7 4v8l-7 4-7-4V6zM3 6l7 4 7-4M10 10v8",
  deployments: "M10 13V3M6 7l4-4 4 4M3 13v4h14v-4",
  redis: "M10 3l8 3.5-8 3.5-8-3.5zM2 10l8 4 8-4M2 14l8 4 8-4",
  postgres: "M4 5c0-3 12-3 12 0s-12 3-12 0v10c0 3 12 3 12 0V5M4 10c0 3 12 3 12 0",
  volumes: "M2 4h6l2 3h8v9H2z",
  backups: "M2 4h16v4H2zM4 8v9h12V8M8 11h4",
  alarms: "M3 14h14l-2-3V8a5 5 0 0 0-10 0v3zM8 17h4",
  events: "M2 10h4l2-6 4 12 2-6h4",
  logs: "M3 4h14M3 8h9M3 12h14M3 16h6",
};

function troubleByPage({ nodes, services, redisServers, cluster, postgres, alarms }) {
  const troubled = (items) => items.filter(isTroubled).length;
  const redis = cluster ? [...redisServers, cluster] : redisServers;
  return { nodes: troubled(nodes), services: troubled(services), redis: troubled(redis), postgres: troubled(postgres), alarms: alarms.length };
}

export function Sidebar({ pages, current, stack }) {
  const [open, setOpen] = useState(false);
  const { user, role, logout } = session.value;
  const trouble = stack ? troubleByPage(stack) : {};
  return html`
    <aside class="sidebar ${open ? "open" : ""}">
      <div class="brand">
        <img src="icon.svg" alt="" width="26" height="26" />devctl
        <button aria-expanded=${open} onClick=${() => setOpen(!open)}>Menu</button>
      </div>
      <nav aria-label="Pages" onClick=${() => setOpen(false)}>
        ${pages.map(({ id, title, section }) => html`
          ${section && html`<p>${section}</p>`}
          <a href=${href(id)} aria-current=${id === current ? "page" : null}>
            <svg viewBox="0 0 20 20" aria-hidden="true"><path d=${icons[id]} /></svg>
            ${title}
            ${trouble[id] > 0 && html`<b title="With problems">${trouble[id]}</b>`}
          </a>`)}
      </nav>
      <footer><strong>${user}</strong><span>Role: ${role}</span>${logout && html`<a href=${logout}>Sign out</a>`}</footer>
    </aside>`;
}

export function TopBar({ stack }) {
  const { time, error } = useStore(status);
  const age = useStore(clock) - time;
  const old = Boolean(error) || age > oldAfter;
  return html`
    <header class="topbar ${old ? "old" : ""}">
      <div class="bar">
        <strong>${session.value.stack}</strong>
        ${stack && html`<a href=${href("overview")} aria-live="polite"><${Badge} state=${old ? idle("Unknown") : stack.state} /></a>`}
        ${time && html`<span class="freshness dot ${old ? "warn" : "ok"}">${old ? `Updated ${duration(age)} ago` : "Live"}</span>`}
      </div>
      ${old && html`<${Failure} title=${time && "This data is old."} error=${error ?? { message: "Waiting for the controllers." }} />`}
    </header>`;
}
