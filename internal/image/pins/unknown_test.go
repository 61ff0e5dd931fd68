package pins

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/images"
)

func TestDatabaseOfARelease(t *testing.T) {
	w := newWorld(t)
	db := images.Service{From: w.tag}
	w.push("17.2")
	w.released("0123456789ab")
	w.Running[0].Name = "renamed"
	for range 2 { // without an origin, and with the assumed pin
		w.keeps(db, false)
		w.wantWarning("keeps its running image")
	}
	w.wantNewer(0, 1)
	w.gets(db, true, "17.2")
	w.wantNewer(0, 0)

	w.released("0123456789ab")
	w.Running[0].Origin = &api.Origin{Image: &api.Pin{Name: w.tag}} // 0.7.0 knew its tag
	w.keeps(db, false)
	w.wantWarning("")

	w.released("0123456789ab")
	w.Running[0].Volumes = nil
	w.gets(db, false, "17.2") // there is no data to protect
}

func TestBuildWithUnknownBases(t *testing.T) {
	w := newWorld(t)
	w.push("17.2")
	built := w.checkout(0o022, "FROM "+w.tag+"\nCOPY . /")
	sources, err := built.Build.Hash()
	w.check(err)
	w.released("0123456789ab")
	w.Running[0].Origin = &api.Origin{Sources: sources, Bases: []api.Pin{{Name: w.tag}}}

	w.keeps(built, false)
	w.keeps(built, false)
	w.wantNewer(0, 1)
	w.gets(built, true, "17.2")
	w.wantNewer(0, 0)
}

func TestFirstRebuildOfARelease(t *testing.T) {
	w := newWorld(t)
	built := w.checkout(0o022, "FROM "+w.tag+"\nCOPY . /")
	w.push("17.1")
	w.released("0123456789ab")
	if _, err := w.try(built, false); err == nil || !strings.Contains(err.Error(), "--pull") {
		t.Errorf("without a copy, the error is %v", err)
	}
	w.docker("pull", w.tag)
	w.push("17.2")
	for _, origin := range []*api.Origin{nil, {Bases: []api.Pin{{Name: w.tag}}}} {
		w.released("0123456789ab")
		w.Running[0].Origin = origin
		w.gets(built, false, "17.1")
		w.wantWarning("this machine's copy")
	}
	w.released("0123456789ab")
	w.gets(built, true, "17.2")
}

func TestTaskOfARelease(t *testing.T) {
	w := newWorld(t)
	w.service.Volumes, w.service.Trigger = nil, &api.Trigger{}
	w.push("17.2")
	w.released("0123456789ab")
	w.keeps(images.Service{From: w.tag}, false)
	w.wantWarning("keeps its running image")
}

// limited gives every image a digest, as the containerd store does, and only lets Docker reach the registry.
type limited struct{ Store }

func (l limited) StoredImage(ctx context.Context, name string) (images.Stored, error) {
	stored, err := l.Store.StoredImage(ctx, name)
	stored.MaybeBuilt, stored.Digest = true, cmp.Or(stored.Digest, stored.ID)
	return stored, err
}

func (limited) Resolve(context.Context, string, string, string) (api.Pin, error) {
	return api.Pin{}, errors.New("too many requests")
}

func TestUnconfirmedCopy(t *testing.T) {
	w := newWorld(t)
	w.wrap = func(s Store) Store { return limited{s} }
	db := images.Service{From: w.tag}
	w.push("17.1")
	w.docker("pull", w.tag)
	w.gets(db, false, "17.1")
	w.wantWarning("not confirmed")
	w.push("17.2")
	w.wantNewer(1, 0)
	w.docker("pull", w.tag)
	w.keeps(db, false)
	w.push("17.3")
	w.gets(db, true, "17.3")
	w.wantWarning("")
}

func TestUnconfirmedBuild(t *testing.T) {
	w := newWorld(t)
	w.wrap = func(s Store) Store { return limited{s} }
	db := images.Service{From: w.tag}
	w.buildByHand(w.tag, "a")
	w.gets(db, true, "a")
	w.wantNewer(0, 0)
	w.stop()
	w.buildByHand(w.tag, "b")
	w.keeps(db, false)
	w.Running[0].Origin.Image.Created = time.Now().Add(24 * time.Hour)
	w.keeps(db, true)
	w.wantWarning("keeps its version")
	w.Running[0].Origin.Image.Created = time.Time{}
	w.gets(db, true, "b")
}
