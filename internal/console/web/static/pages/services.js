import { change } from "../data/api.js";
import { status } from "../data/feeds.js";
import { serviceQueries } from "../data/prometheus.js";
import { hostsOf, unitsOfService } from "../data/stack.js";
import { worstFirst } from "../data/states.js";
import { useUsage } from "../data/usage.js";
import { bytes, compare, contains, list, percent } from "../format.js";
import { html, useState } from "../html.js";
import { Action } from "../parts/actions.js";
import { ago, Card, code, Facts, Filter, Heading, link, NotFound, several, Until } from "../parts/basics.js";
import { Conditions } from "../parts/conditions.js";
import { Journal } from "../parts/journal.js";
import { addresses, lastSuccess, nextRun, placement, readiness } from "../parts/services.js";
import { stateCell, Table } from "../parts/table.js";
import { Workload } from "../parts/units.js";
import { href } from "../route.js";

const controls = {
  restart: { label: "Restart", progress: "Restarting", text: "Its instances restart in the same order as in a deployment." },
  stop: { label: "Stop", progress: "Stopping", text: "Its instances stop until you start it again. Volumes are kept.", look: "danger" },
  start: { label: "Start", progress: "Starting", text: "Its instances start again." },
};

const taskControls = {
  stop: { ...controls.stop, text: "Its present run ends, and it skips all runs until you start it again." },
  start: { ...controls.start, text: "It runs again at its next regular time." },
};

function Control({ action, name, among = controls }) {
  const { label, progress, text, look } = among[action];
  async function run() {
    await change("POST", "v1/control", { action, services: [name], base: status.value.data.deployed });
    return `${progress} ${name}.`;
  }
  return html`<${Action} role="operator" label=${label} title="${label} ${name}" look=${look} run=${run}><p>${text}</p><//>`;
}

export function Services({ stack }) {
  const [filter, setFilter] = useState("");
  const used = useUsage();
  const columns = {
    Name: (service) => html`${link("services", service.name)}<p><small>${service.image}</small></p>`,
    State: stateCell,
    Ready: readiness,
    Nodes: (service) => placement(stack, service),
    Address: (service) => addresses(stack, service),
    CPU: (service) => percent(used.ofUnits(unitsOfService(stack, service.name)).cpu),
    Memory: (service) => bytes(used.ofUnits(unitsOfService(stack, service.name)).memory),
  };
  const rows = stack.services.filter(({ name, image, state }) => contains([name, image, state.text].join(" "), filter));
  const hint = filter ? "None matches the filter." : "Name a Compose file under `devctl:services` in the spec, and run `devctl deploy`.";
  const ofApp = (app) => worstFirst(rows.filter((service) => !service.environment && service.app === app));
  const apps = stack.apps ?? [];
  const environments = [...new Set(rows.map((service) => service.environment).filter(Boolean))].sort(compare);
  return html`
    <${Heading} title="Services"><${Filter} label="Filter services" value=${filter} onChange=${setFilter} /><//>
    <${Card}><${Table} rows=${ofApp(undefined)} columns=${columns} empty="No services" hint=${hint} /><//>
    ${apps.map((app) => html`<${Card} key=${app} title="App ${app}"><${Table} rows=${ofApp(app)} columns=${columns} empty="No services" /><//>`)}
    ${environments.map((name) => html`<${Environment} key=${name} name=${name} services=${rows} columns=${columns} />`)}`;
}

function Environment({ name, services, columns }) {
  const rows = services.filter((service) => service.environment === name);
  const { expires } = rows[0];
  const title = html`Environment ${name}${expires && html`, expires <${Until} time=${expires} />`}`;
  return html`<${Card} title=${title}><${Table} rows=${worstFirst(rows)} columns=${columns} /><//>`;
}

function Task({ task }) {
  const { name, state, image, trigger, running, last } = task;
  const facts = {
    Image: code(image),
    [`Schedule (${trigger.timeZone ?? "UTC"})`]: code(trigger.schedule),
    Watches: list(trigger.watches),
    Alarms: list(trigger.alarm?.names),
    "Runs on": link("nodes", running?.node),
    "Last run": ago(last?.ended),
    "Last success": lastSuccess(task),
    "Next run": nextRun(task),
    Reason: (running ?? last)?.reason,
  };
  const repeats = trigger.schedule || trigger.watches || trigger.alarm;
  return html`
    <${Heading} title=${name} state=${state}>
      ${repeats && html`<${Control} action=${task.stopped ? "start" : "stop"} name=${name} among=${taskControls} />`}
    <//>
    <${Conditions} of=${task} />
    ${last?.error && html`<${Card} title="Log of the failed run"><pre>${last.error}</pre><//>`}
    <${Card}><${Facts} of=${facts} /><//>
    <${Journal} source=${{ service: name }} />`;
}

export function Service({ stack, name }) {
  const service = stack.services.find((service) => service.name === name);
  if (!service) return html`<${NotFound} name=${name} />`;
  if (service.trigger) return html`<${Task} task=${service} />`;
  const scaling = stack.scaling?.find((scaling) => scaling.service === name);
  const facts = {
    Ready: readiness(service),
    Image: code(service.image),
    Address: addresses(stack, service),
    "Slow and failed requests": several(hostsOf(service).map((host) => html`<a href=${href("logs", `host/${host}`)}>${host}</a>`)),
    PostgreSQL: link("postgres", service.postgres),
    Redis: link("redis", service.redis),
    "Memory limit": bytes(service.memory),
    "CPU limit": percent(service.cpus),
    "Follows the load": scaling && `${scaling.min} to ${scaling.max} instances`,
    "Marked as": service.marked,
  };
  return html`
    <${Heading} title=${name} state=${service.state}>
      ${!service.stopped && html`<${Control} action="restart" name=${name} />`}
      <${Control} action=${service.stopped ? "start" : "stop"} name=${name} />
    <//>
    <${Conditions} of=${service} />
    <${Card}><${Facts} of=${facts} /><//>
    <${Workload} stack=${stack} service=${name} queries=${serviceQueries(name)} />`;
}
