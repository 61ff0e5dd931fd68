// Loads the page again if one of its files fails. Chrome drops waiting requests when a network changes, as when Docker starts a node.
addEventListener("error", ({ target }) => target.matches?.("script, [rel=stylesheet]") && setTimeout(() => location.reload(), 2000), true);
