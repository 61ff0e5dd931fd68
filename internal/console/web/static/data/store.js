// Values that components follow.
import { useLayoutEffect, useReducer } from "../html.js";

export class Store {
  listeners = new Set();

  constructor(value) {
    this.value = value;
  }

  set(value) {
    this.value = value;
    this.listeners.forEach((listener) => listener());
  }

  listen(listener) {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
}

// useStore returns the value of a store, and renders the component again when it changes.
export function useStore(store) {
  const [, update] = useReducer((renders) => renders + 1, 0);
  useLayoutEffect(() => store.listen(update), [store]);
  return store.value;
}

export const clock = new Store(Date.now());
setInterval(() => clock.set(Date.now()), 1000);

export const visible = new Store(!document.hidden);
document.addEventListener("visibilitychange", () => visible.set(!document.hidden));

const polling = new Set();

// refresh ends the pause of all feeds.
export const refresh = () => polling.forEach((feed) => feed.wake?.());
visible.listen(refresh);

// Feed loads data again and again, while a component uses it and the tab is visible. Its value is { data, time, error }.
// After an error, it keeps the last data and its time. load gets the last data.
export class Feed extends Store {
  constructor(pause, load) {
    super({});
    Object.assign(this, { pause, load });
  }

  listen(listener) {
    const stop = super.listen(listener);
    if (!polling.has(this)) this.poll();
    return stop;
  }

  async poll() {
    polling.add(this);
    while (this.listeners.size > 0) {
      try {
        if (visible.value) this.set({ data: await this.load(this.value.data), time: Date.now() });
      } catch (error) {
        this.set({ ...this.value, error });
      }
      await new Promise((resolve) => {
        this.wake = resolve;
        setTimeout(resolve, this.pause);
      });
    }
    polling.delete(this);
  }
}
