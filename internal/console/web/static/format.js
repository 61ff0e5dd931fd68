// Numbers, times and names as text.
export const MiB = 1 << 20;
export const none = "–";

export const number = (value) => Number(value.toPrecision(3)).toLocaleString("en");
export const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
export const list = (names) => names?.join(", ") || none;
export const sum = (items, value) => items.reduce((total, item) => total + value(item), 0);
export const compare = new Intl.Collator("en", { numeric: true }).compare;
export const shortUnit = (unit) => unit.replace(/^app-|\.service$/g, "");
export const contains = (text, filter) => filter.toLowerCase().split(/\s+/).every((word) => text.toLowerCase().includes(word));

export function bytes(value) {
  if (value == null) return none;
  if (value < MiB) return `${Math.ceil(value / 1024)} KiB`; // as devctl rounds
  const power = Math.min(4, Math.floor(Math.log2(value) / 10));
  const size = value / 1024 ** power;
  return `${size < 100 ? number(size) : Math.round(size)} ${["MiB", "GiB", "TiB"][power - 2]}`;
}

export function percent(share) {
  return share == null ? none : `${Number((100 * share).toFixed(share < 0.1 ? 1 : 0))}%`;
}

export function duration(milliseconds) {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} days`;
}

const pad = (n) => String(n).padStart(2, "0");

export function timeOfDay(time) {
  const date = new Date(time);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map(pad).join(":");
}

export function dateAndTime(time) {
  const date = new Date(time);
  return `${[date.getFullYear(), date.getMonth() + 1, date.getDate()].map(pad).join("-")} ${timeOfDay(time)}`;
}
