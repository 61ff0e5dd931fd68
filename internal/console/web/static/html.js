// Preact and htm, which index.html loads. A value in an html`` template is always text, and never markup.
export const html = htm.bind(preact.h);
export const { render } = preact;
export const { useEffect, useLayoutEffect, useMemo, useReducer, useRef, useState } = preactHooks;

// A browser takes the focus from an element that moves in a list, as when a node with a problem moves to the top.
preact.options.debounceRendering = (update) => queueMicrotask(() => {
  const focused = document.activeElement;
  update();
  if (document.activeElement === document.body) focused?.focus({ preventScroll: true });
});
