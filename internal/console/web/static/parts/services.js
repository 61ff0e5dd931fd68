// How the pages describe services and their releases.
import { nodesOfService } from "../data/stack.js";
import { none } from "../format.js";
import { html } from "../html.js";
import { ago, code, link, several, Until } from "./basics.js";

const firstNodes = 4;

// placement links to the nodes of a service. Its page has all of them.
export function placement(stack, service) {
  const nodes = nodesOfService(stack, service);
  const more = nodes.length > firstNodes ? [html`<small>and ${nodes.length - firstNodes} more</small>`] : [];
  return several([...nodes.slice(0, firstNodes).map((node) => link("nodes", node)), ...more]);
}

export function addresses(stack, { urls = [], ports = [], udp = [], closed = [] }) {
  const opens = (url) => url.startsWith("https://") && !url.includes("*");
  const site = (url) => (opens(url) ? html`<a href=${url} target="_blank" rel="noreferrer">${url}</a>` : code(url));
  const port = (name) => {
    const address = code(`${stack.endpoint.address}:${name}`);
    return closed.includes(name) ? html`<span title="The firewall lets no client use this port">${address} <small>closed</small></span>` : address;
  };
  const published = (all, suffix) => all.filter((p) => p.published).map((p) => port(`${p.published}${suffix}`));
  return several([...urls.map(site), ...published(ports, ""), ...published(udp, "/udp")]);
}

export const lastSuccess = (task) => (task.lastSuccess ? ago(task.lastSuccess) : "never");
export const nextRun = (task) => task.nextRun && html`<${Until} time=${task.nextRun} />`;

// readiness counts the instances of a service. For a task, it says when that has worked and when it runs.
export function readiness(service) {
  if (!service.trigger && service.stopped) return none;
  if (!service.trigger) return `${Math.min(service.ready, service.instances)} of ${service.instances}`;
  return html`<p>Last success ${lastSuccess(service)}</p>${service.nextRun && html`<p><small>Next run ${nextRun(service)}</small></p>`}`;
}

// difference returns the changes that lead from the services of one release to those of another.
export function difference(...pair) {
  const [before, after] = pair.map(({ services }) => new Map(Object.entries(services ?? {})));
  return [...new Set([...before.keys(), ...after.keys()])].sort().flatMap((service) => {
    if (before.get(service) === after.get(service)) return [];
    if (!after.has(service)) return { service, action: "removes" };
    return { service, action: before.has(service) ? "changes" : "adds" };
  });
}

// currentRelease returns nothing while a deployment or a rollback has not worked yet.
export function currentRelease(history) {
  const last = history.releases?.at(-1);
  return last && difference(history, last).length === 0 ? last : undefined;
}

export const commitOf = ({ commit }) => commit && html`<code title=${commit.hash}>${commit.hash.slice(0, 8)}${commit.dirty && "-dirty"}</code>`;
export const rollbackOf = ({ rollbackTo }) => rollbackTo && html`<span class="badge idle">rollback to #${rollbackTo}</span>`;
