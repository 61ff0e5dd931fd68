// Follows the logs of all nodes in one stream.
import { useEffect, useState } from "../html.js";
import { lines, withQuery } from "./api.js";
import { useStore, visible } from "./store.js";

const oldLines = 1000; // of each node; the controllers send no more
const linesKept = 2000;
const showPause = 200; // so that a busy service does not cause a render for each line
const retryPause = 2000;
const colours = /\x1b\[[0-9;]*[A-Za-z]/g;
const proxy = "services-proxy.service";

let lastID = 0;

// requestFor returns the request in a line of the proxy's journal, if it is for a host. The Go package haproxy writes these lines.
function requestFor(host, text) {
  const [, request, name] = text.match(/^\S+: request ((\S+) .*)$/) ?? [];
  return name && [name, name.replace(/^[^.]*/, "*")].includes(host) ? request : null;
}

// textOf returns what a line shows, or null if it does not belong to the source. An instance has the name that devctl prints.
function textOf({ host, service }, { problem, text = "" }) {
  if (problem) return problem;
  if (host) return requestFor(host, text);
  return (service ? text.replace(/^app-(\S+?)(-[0-9a-f]{6})?\[\d+\]: /, "$1 | ") : text).replace(colours, "");
}

// useJournal returns { entries, error } for a source: { service }, { host }, { unit } or { node }. A hidden tab frees its connection.
export function useJournal(source) {
  const [journal, setJournal] = useState({});
  const [attempt, setAttempt] = useState(0);
  const shown = useStore(visible);
  useEffect(() => {
    if (!shown) return;
    const stop = new AbortController();
    let left = false;
    let retry;
    follow(source, stop, (entries) => setJournal({ entries })).catch((error) => {
      if (left) return;
      setJournal((last) => ({ ...last, error }));
      retry = setTimeout(() => setAttempt(attempt + 1), retryPause);
    });
    return () => {
      left = true;
      stop.abort();
      clearTimeout(retry);
    };
  }, [JSON.stringify(source), shown, attempt]);
  return journal;
}

async function follow(source, stop, show) {
  const path = withQuery("v1/journal", { ...(source.host ? { unit: proxy } : source), lines: oldLines, follow: true });
  const times = new Map(); // of each node's last line, for lines without one
  let entries = [];
  let timer;
  const flush = () => {
    clearTimeout(timer);
    timer = null;
    entries = entries.sort((a, b) => a.time - b.time).slice(-linesKept);
    show([...entries]);
  };
  try {
    for await (const line of lines(path, stop)) {
      timer ??= setTimeout(flush, showPause);
      if (!line) continue;
      if (line.time) times.set(line.node, Date.parse(line.time));
      const time = line.problem ? Date.now() : (times.get(line.node) ?? Date.now());
      const text = textOf(source, line);
      if (text !== null) entries.push({ ...line, id: ++lastID, time, text });
    }
  } finally {
    if (timer) flush();
  }
  throw new Error("The stream has ended.");
}
