package cli

import "testing"

func TestCARotateRefusals(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run("ca", "rotate").want(t, 2, "needs confirmation")
	w.run("ca", "rotate", "now", "--yes").want(t, 2)
	w.run("ca", "rotate", "--finish", "--yes").want(t, 1, "none has begun", "next: devctl ca rotate")
	w.terminal("no").run("ca", "rotate").want(t, 130, "Replace the CA of stack local?", "nothing was changed")
	w.env.outputs = nil
	w.run("ca", "rotate", "--yes").want(t, 1, `stack "local" is not up`)
	if len(w.env.calls) > 0 {
		t.Errorf("the engine was called: %q", w.env.calls)
	}
}
