// Follows the logs of all nodes in one stream.
import { useEffect, useState } from "../html.js";
import { lines, withQuery } from "./api.js";
import { useStore, visible } from "./store.js";

const oldLines = 1000; // of each node; the controllers send no more
const linesKept = 2000;
const showPause = 200; // so that a busy service does not cause a render for each line
const retryPause = 2000;
const colours = /\x1b\[[0-9;]*[A-Za-z]/g;

let lastID = 0;

// useJournal returns { entries, error } for a source: { service }, { unit } or { node }. A hidden tab frees its connection.
export function useJournal(source) {
  const [journal, setJournal] = useState({});
  const [attempt, setAttempt] = useState(0);
  const shown = useStore(visible);
  const path = withQuery("v1/journal", { ...source, lines: oldLines, follow: true });
  useEffect(() => {
    if (!shown) return;
    const stop = new AbortController();
    let left = false;
    let retry;
    follow(path, stop, (entries) => setJournal({ entries })).catch((error) => {
      if (left) return;
      setJournal((last) => ({ ...last, error }));
      retry = setTimeout(() => setAttempt(attempt + 1), retryPause);
    });
    return () => {
      left = true;
      stop.abort();
      clearTimeout(retry);
    };
  }, [path, shown, attempt]);
  return journal;
}

async function follow(path, stop, show) {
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
      entries.push({ ...line, id: ++lastID, time, text: (line.problem ?? line.text ?? "").replace(colours, "") });
    }
  } finally {
    if (timer) flush();
  }
  throw new Error("The stream has ended.");
}
