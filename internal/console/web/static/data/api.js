// Requests to the console's server, and the session that they belong to.
import { Store } from "./store.js";

const tokenKey = "devctl-console";
const roles = ["viewer", "previewer", "operator", "admin"];
const readTimeout = 10_000; // also between two lines of a stream, which has an empty one every 3 s
const writeTimeout = 60_000;

// session has the stack, the user, the role and the alarm of each code, or an error.
export const session = new Store({});

// may only decides which buttons exist. The controllers check each request.
export const may = (role) => roles.indexOf(session.value.role) >= roles.indexOf(role);

export const withQuery = (path, query) => `${path}?${new URLSearchParams(query)}`;

class Refusal extends Error {
  constructor(status, { error, hint, left }) {
    super(error);
    Object.assign(this, { status, hint, left });
  }
}

async function refusalOf(response) {
  const body = await response.json().catch(() => null);
  if (body?.error) return new Refusal(response.status, body);
  if (response.type === "opaqueredirect" || [401, 403].includes(response.status)) {
    return new Refusal(401, { error: "Your session has ended.", hint: "Reload the page to sign in again." });
  }
  return new Refusal(response.status, { error: `The server answers with status ${response.status}.` });
}

async function send(path, options) {
  const headers = { "Devctl-Console": localStorage.getItem(tokenKey) ?? "none", "Content-Type": "application/json" };
  const attempt = () => fetch(path, { ...options, headers, redirect: "manual", cache: "no-store" });
  const answer = options.method ? attempt() : attempt().catch(attempt); // only reads are safe to repeat
  const response = await answer.catch(() => {
    const hint = session.value.logout ? "Check your network." : "Check that `devctl console` still runs, and can reach the stack.";
    throw new Refusal(0, { error: "The console's server does not respond.", hint });
  });
  if (response.ok) return response;
  const error = await refusalOf(response);
  if (error.status === 401 && session.value.role) session.set({ error });
  throw error;
}

export async function get(path) {
  return (await send(path, { signal: AbortSignal.timeout(readTimeout) })).json();
}

export async function change(method, path, body = {}) {
  const response = await send(path, { method, body: JSON.stringify(body), signal: AbortSignal.timeout(writeTimeout) });
  return JSON.parse((await response.text()) || "{}");
}

// lines yields the value of each line of a stream, or null for an empty line.
export async function* lines(path, stop = new AbortController()) {
  const watch = () => setTimeout(() => stop.abort(new Error("The stream has timed out.")), readTimeout);
  let timer = watch();
  try {
    const reader = (await send(path, { signal: stop.signal })).body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      clearTimeout(timer);
      timer = watch();
      const complete = (rest + chunk.value).split("\n");
      rest = complete.pop();
      for (const line of complete) yield JSON.parse(line || "null");
    }
  } finally {
    clearTimeout(timer);
    stop.abort();
  }
}

// linkCode returns the code in a link from `devctl console`.
export const linkCode = () => location.hash.match(/^#code=(.+)/)?.[1];

export async function signIn() {
  const code = linkCode();
  if (code) history.replaceState(null, "", location.pathname);
  const redeem = async (error) => {
    if (error.status !== 401 || !code) throw error;
    localStorage.setItem(tokenKey, (await change("POST", "session", { code })).token);
    return get("session");
  };
  session.set(await get("session").catch(redeem).catch((error) => ({ error })));
}
