// The charts that need the stack's Prometheus. Each query returns one series.
import { bytes, number, percent } from "../format.js";
import { get, withQuery } from "./api.js";
import { Feed } from "./store.js";

const pointsPerChart = 240;

const is = (label, value) => `${label}=${JSON.stringify(value)}`;
const gauge = (title, format, series) => ({ title, format, query: () => `sum(${series})` });
const rate = (title, format, series) => ({ title, format, query: (step) => `sum(rate(${series}[${Math.max(60, step)}s]))` });

const ofNodes = (labels) => [
  rate("CPU", percent, `devctl_node_cpu_seconds_total{${labels}}`),
  gauge("Memory", bytes, `devctl_node_memory_used_bytes{${labels}}`),
];
const ofUnits = (service) => [
  rate("CPU", percent, `devctl_unit_cpu_seconds_total{${is("service", service)}}`),
  gauge("Memory", bytes, `devctl_unit_memory_bytes{${is("service", service)}}`),
];
const ofProxies = (labels) => [
  rate("Requests per second", number, `devctl_proxy_responses_total{${labels}}`),
  rate("5xx answers per second", number, `devctl_proxy_responses_total{code="5xx",${labels}}`),
];
const ofRedis = (labels) => [
  rate("Commands per second", number, `devctl_redis_commands_total{${labels}}`),
  gauge("Clients", number, `devctl_redis_clients{${labels}}`),
];

export const stackQueries = [...ofNodes(""), ...ofProxies("")];
export const clusterQueries = [...ofUnits("devctl/redis"), ...ofRedis('shard!=""')];
export const nodeQueries = (name) => ofNodes(is("node", name));
export const serviceQueries = (name) => [...ofUnits(name), ...ofProxies(is("service", name))];
export const redisQueries = (name) => [...ofUnits(`${name}_redis`), ...ofRedis(is("server", name))];
export const postgresQueries = (name) => [
  ...ofUnits(`${name}_postgres`),
  rate("Commits per second", number, `devctl_postgres_commits_total{${is("server", name)}}`),
  gauge("Connections", number, `devctl_postgres_connections{${is("server", name)}}`),
];

// pastFeed has the charts of the last seconds. It sends one query at a time, so that the status always gets a connection.
export function pastFeed(queries, seconds) {
  return new Feed(15_000, async () => {
    const [end, step] = [Math.floor(Date.now() / 1000), seconds / pointsPerChart];
    const times = Array.from({ length: pointsPerChart + 1 }, (_, i) => end - seconds + i * step);
    const charts = [];
    for (const { title, format, query } of queries) {
      const { data } = await get(withQuery("v1/prometheus/api/v1/query_range", { query: query(step), start: times[0], end, step }));
      const values = new Map(data.result[0]?.values);
      charts.push({ title, format, points: times.map((time) => [time, isFinite(values.get(time)) ? Number(values.get(time)) : null]) });
    }
    return charts;
  });
}
