package stackcmd_test

import "testing"

func TestCloneUsesItsOnlyStack(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	w.Fake.Exists = func(string) bool { return false }
	create := func(name string) {
		w.Run("stack", "init", name, "--from", "servers", "--server", "root@203.0.113.1", "--domain", "shop.example.com", "--yes").Want(t, 0)
	}

	create("prod")
	w.Run("status").Want(t, 1, `"prod"`, "devctl -s prod up")
	w.Run("destroy", "--yes").Want(t, 2, "add -s prod")

	create("staging")
	w.Run("status").Want(t, 2, `stack "local" does not exist`)
}
