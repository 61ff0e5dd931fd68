// Signs in, and shows the page of the current address.
import { linkCode, session, signIn } from "./data/api.js";
import { alarms, inventory, redisServers, status } from "./data/feeds.js";
import { describe } from "./data/stack.js";
import { useStore } from "./data/store.js";
import { usage } from "./data/usage.js";
import { html, render, useLayoutEffect, useMemo, useRef } from "./html.js";
import { Alarms } from "./pages/alarms.js";
import { Backups } from "./pages/backups.js";
import { Deployments } from "./pages/deployments.js";
import { Events } from "./pages/events.js";
import { Logs } from "./pages/logs.js";
import { Node, Nodes } from "./pages/nodes.js";
import { Overview } from "./pages/overview.js";
import { Postgres, PostgresServer } from "./pages/postgres.js";
import { Redis, RedisServer } from "./pages/redis.js";
import { Service, Services } from "./pages/services.js";
import { Volumes } from "./pages/volumes.js";
import { Dialog, Toast } from "./parts/actions.js";
import { Empty, Failure, NotFound } from "./parts/basics.js";
import { Sidebar, TopBar } from "./parts/frame.js";
import { route } from "./route.js";

const pages = [
  { id: "overview", title: "Overview", all: Overview },
  { id: "services", title: "Services", all: Services, one: Service },
  { id: "deployments", title: "Deployments", all: Deployments },
  { id: "nodes", title: "Nodes", all: Nodes, one: Node },
  { id: "redis", title: "Redis", all: Redis, one: RedisServer, section: "Data" },
  { id: "postgres", title: "PostgreSQL", all: Postgres, one: PostgresServer },
  { id: "volumes", title: "Volumes", all: Volumes },
  { id: "backups", title: "Backups", all: Backups },
  { id: "alarms", title: "Alarms", all: Alarms, section: "Activity" },
  { id: "events", title: "Events", all: Events },
  { id: "logs", title: "Logs", all: Logs },
];

function Console() {
  const sources = [status, inventory, alarms, redisServers].map((feed) => useStore(feed).data);
  const stack = useMemo(() => sources[0] && describe(...sources), sources);
  useStore(usage); // so that the live charts of all pages start with the console
  const { page: id, name } = useStore(route);
  const page = pages.find((page) => page.id === id);
  const item = page?.one && name;
  const View = item ? page.one : (page?.all ?? NotFound);
  const place = item ? `${id}/${item}` : id;
  const main = useRef();
  const focus = () => main.current.focus({ preventScroll: true });
  useLayoutEffect(() => {
    document.title = `${item || page?.title || "Not found"} · ${session.value.stack} · devctl`;
    scrollTo(0, 0);
    if (stack) focus(); // after the first load, the keyboard starts at the top
  }, [place]);
  return html`
    <button class="skip" onClick=${focus}>Skip to the content</button>
    <${Sidebar} pages=${pages} current=${id} stack=${stack} />
    <div class="content">
      <${TopBar} stack=${stack} />
      <main ref=${main} tabindex="-1">
        ${stack ? html`<${View} key=${place} stack=${stack} name=${name} />` : html`<${Empty} title="Waiting for the controllers…" />`}
      </main>
    </div>
    <${Dialog} />
    <${Toast} />`;
}

function App() {
  const { role, error } = useStore(session);
  if (role) return html`<${Console} />`;
  return error && html`
    <main class="gate">
      <img src="icon.svg" alt="" width="48" height="48" />
      <h1>${error.status === 401 ? "You are not signed in" : "The console cannot start"}</h1>
      <${Failure} error=${error} />
      <button onClick=${() => location.reload()}>Reload</button>
    </main>`;
}

addEventListener("hashchange", () => linkCode() && signIn());
render(html`<${App} />`, document.getElementById("console"));
signIn();
