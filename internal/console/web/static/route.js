// The address of a page is #/PAGE, or #/PAGE?name=NAME for one of its items.
import { Store } from "./data/store.js";

export const href = (page, name) => `#/${page}${name ? `?${new URLSearchParams({ name })}` : ""}`;

function parse() {
  const [, page, query] = location.hash.match(/^#\/([^?]*)(.*)/) ?? [];
  return { page: page || "overview", name: new URLSearchParams(query).get("name") };
}

export const route = new Store(parse());
addEventListener("hashchange", () => route.set(parse()));
