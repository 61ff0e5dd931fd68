// Preact and htm. A value in an html`` template is always text, and never markup.
import { h, options } from "preact";
import htm from "./lib/htm/htm.mjs";

export const html = htm.bind(h);
export { render } from "preact";
export { useEffect, useLayoutEffect, useMemo, useReducer, useRef, useState } from "./lib/preact/hooks.mjs";

// A browser takes the focus from an element that moves in a list, as when a node with a problem moves to the top.
options.debounceRendering = (update) => queueMicrotask(() => {
  const focused = document.activeElement;
  update();
  if (document.activeElement === document.body) focused?.focus({ preventScroll: true });
});

// Preact would prefer this method, which keeps the focus. But Chrome then scrolls to the element's new place.
delete Element.prototype.moveBefore;
