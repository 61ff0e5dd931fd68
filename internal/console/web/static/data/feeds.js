// What the console reads from the controllers. The Go package api describes the fields.
import { get, lines, withQuery } from "./api.js";
import { Feed } from "./store.js";

const eventsKept = 500;
const getList = async (path) => (await get(path)) ?? [];

export const status = new Feed(400, () => get("v1/status"));
export const inventory = new Feed(2000, () => get("v1/inventory"));
export const alarms = new Feed(5000, () => get("v1/alarms"));
export const redisServers = new Feed(2000, () => getList("v1/redis/list"));
export const redisUsage = (name) => new Feed(2000, () => get(withQuery("v1/redis/usage", { name })));
export const uptimes = (service) => new Feed(5000, () => get(withQuery("v1/uptimes", { service })));
export const volumeSizes = new Feed(10000, () => get("v1/volume/sizes"));
export const backups = new Feed(5000, () => getList("v1/backups"));

export const historyOf = (app) => get(app ? withQuery("v1/history", { app }) : "v1/history");

// releases has the history of the project, and then those of the apps.
export const releases = new Feed(3000, async () => {
  const all = [await historyOf()];
  for (const app of all[0].apps ?? []) all.push(await historyOf(app));
  return all;
});

// events has the latest one first. It leaves the stream after the stored events, because all tabs share six connections.
export const events = new Feed(2000, async (known = []) => {
  const all = [...known];
  for await (const event of lines(`v1/events?after=${known[0]?.seq ?? 0}`)) {
    if (!event) break;
    all.unshift(event);
  }
  return all.slice(0, eventsKept);
});
