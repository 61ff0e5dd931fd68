package pins

import (
	"strings"
	"testing"

	"devctl/images"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/image/registry"
)

// saved returns what a backup records of the running service.
func (w *world) saved() Saved {
	s := w.Running[0]
	return Saved{Service: s.Name, Ref: s.Image, Origin: *s.Origin}
}

// recalls loses the stack, and checks what its recovery says about the image.
func (w *world) recalls(saved Saved, source images.Service, want string) {
	w.Helper()
	w.Running, w.Saved, w.engine.Architecture = nil, nil, w.Architecture
	c := w.Chooser
	c.Store = struct {
		*localcloud.Cloud
		*registry.Client
	}{w.engine, &registry.Client{}}
	found, change, err := c.Recall(w.Context(), saved, source)
	w.check(err)
	if !strings.Contains(change, want) || want == "" && change != "" {
		w.Errorf("the change is %q, want %q", change, want)
	}
	if found != nil {
		w.Saved = []Saved{*found}
	}
}

func TestRecallAnImage(t *testing.T) {
	w := newWorld(t)
	db := images.Service{From: w.tag}
	w.Architecture = "amd64"
	w.push("17.1")
	w.gets(db, false, "17.1")
	saved := w.saved()
	w.push("17.2")
	for _, w.Architecture = range []string{"arm64", "amd64"} {
		w.forget()
		w.recalls(saved, db, "")
		w.gets(db, false, "17.1")
	}
	w.recalls(saved, images.Service{From: w.tag + ".4"}, "as in the Compose files, instead of")

	w.forget()
	w.docker("pull", w.tag)
	w.stop()
	w.recalls(saved, db, "today's")
	w.gets(db, false, "17.2")
}

func TestRecallABuild(t *testing.T) {
	w := newWorld(t)
	w.push("17.1")
	app := w.checkout(0o022, "FROM "+w.tag+"\nCOPY . /")
	changed := w.checkout(0o022, "FROM "+w.tag+"\nCOPY . /other")
	w.gets(app, false, "17.1")
	saved := w.saved()
	w.push("17.2")

	w.recalls(saved, changed, "")
	if files := w.gets(changed, false, "17.1"); files["app/page"] == "" {
		t.Errorf("the service does not get the old build, but %v", files)
	}
	w.forget()
	w.recalls(saved, app, "a new build from the same files")
	w.gets(app, false, "17.1")
	w.forget()
	w.recalls(saved, changed, "a new build from other files")
	if files := w.gets(changed, false, "17.1"); files["other/app/page"] == "" {
		t.Errorf("the service does not get the new build, but %v", files)
	}
}
