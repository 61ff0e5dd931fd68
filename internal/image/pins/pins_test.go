package pins

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/images"
	"devctl/internal/base/arch"
	"devctl/internal/image/registry"
	"devctl/internal/image/registry/registrytest"
)

func TestTagStaysUntilPull(t *testing.T) {
	w := newWorld(t)
	db := images.Service{From: w.tag}
	w.push("17.1")
	w.docker("pull", w.tag)
	w.push("17.2")
	w.gets(db, false, "17.2") // not the cached one
	w.keeps(db, false)
	w.keeps(db, true)
	w.wantNewer(0, 0)

	w.push("17.3")
	w.wantNewer(1, 0)
	w.forget()
	w.gets(db, false, "17.2")
	w.gets(w.checkout(0o022, "FROM "+w.tag+"\nCOPY . /"), false, "17.2")
	w.gets(db, true, "17.3")

	db.From += ".4"
	registrytest.Push(t, db.From, "17.4")
	w.gets(db, false, "17.4")
}

func TestWithoutTheRegistry(t *testing.T) {
	w := newWorld(t)
	db := images.Service{From: w.tag}
	w.push("17.1")
	w.docker("pull", w.tag)
	w.push("17.2")
	w.gets(db, false, "17.2")
	w.stop()
	w.keeps(db, false)
	w.wantNewer(0, 1)
	if got, err := w.try(db, true); err == nil {
		t.Errorf("--pull took %+v", got.Origin.Image)
	}
	w.Running = nil
	w.gets(db, false, "17.1") // a new stack has nothing to lose
}

func TestProcessorOfTheNodes(t *testing.T) {
	w := newWorld(t)
	db := images.Service{From: w.tag}
	w.push("17.1")
	w.docker("pull", w.tag)
	for _, w.Architecture = range []string{"amd64", "arm64"} {
		w.Running = nil
		w.gets(db, false, "17.1")
		w.gets(w.checkout(0o022, "FROM "+w.tag+"\nCOPY . /"), false, "17.1")
	}
	w.Running, w.Architecture = nil, "s390x"
	if _, err := w.try(db, false); err == nil || !errors.As(err, new(*arch.Error)) {
		t.Errorf("the error is %v", err)
	}
	byHand := images.Service{From: w.tag + "-by-hand"}
	w.buildByHand(byHand.From, "1")
	defer w.docker("rmi", byHand.From)
	if _, err := w.try(byHand, false); !errors.As(err, new(*arch.Error)) {
		t.Errorf("for an image that only this machine has, the error is %v", err)
	}
}

// TestIDInAnyStore matters most with Docker's containerd store, whose own IDs differ.
func TestIDInAnyStore(t *testing.T) {
	w := newWorld(t)
	w.push("17.1")
	w.docker("pull", w.tag)
	stored, err := w.engine.StoredImage(t.Context(), w.tag)
	w.check(err)
	pin, err := new(registry.Client).Resolve(t.Context(), w.tag, "", w.Architecture)
	if err != nil || stored.ID != pin.ID || stored.Digest != pin.Digest || !cmp.Equal(stored.Ports, pin.Ports) {
		t.Errorf("Docker has %+v, and the registry %+v: %v", stored, pin, err)
	}
}

func TestBuildsOfColleagues(t *testing.T) {
	w := newWorld(t)
	dockerfile := "ARG BASE=" + w.tag + "\nFROM $BASE\nCOPY . /\n"
	w.push("17.1")
	w.docker("pull", w.tag)
	w.push("17.2")
	modes := w.gets(w.checkout(0o077, dockerfile), false, "17.2")
	if d := cmp.Diff(map[string]string{"version": "644", "app": "755", "app/run": "755", "app/page": "644"}, modes); d != "" {
		t.Errorf("files (-want +got):\n%s", d)
	}
	w.keeps(w.checkout(0o022, dockerfile), true)

	w.push("17.3")
	w.keeps(w.checkout(0o002, dockerfile), false)
	w.wantNewer(1, 0)
	w.forget()
	edited := w.checkout(0o002, dockerfile+"ENV EDITED=1")
	w.gets(edited, false, "17.2")
	w.gets(edited, true, "17.3")
}

func TestLocalImages(t *testing.T) {
	w := newWorld(t)
	db, built := images.Service{From: w.tag}, w.checkout(0o022, "FROM "+w.tag+"\nCOPY . /")
	w.buildByHand(w.tag, "a")
	w.gets(built, false, "a")
	w.buildByHand(w.tag, "b")
	w.gets(built, false, "b")
	w.gets(db, true, "b")
	w.wantNewer(0, 0)

	w.forget()
	w.keeps(db, false)
	w.keeps(db, true)
	w.buildByHand(w.tag, "c")
	w.gets(db, false, "c")

	w.Running[0].Origin.Image.Created = time.Now().Add(24 * time.Hour)
	w.buildByHand(w.tag, "older")
	w.keeps(db, false)
	w.wantWarning("not a newer build")
	w.gets(db, true, "older")
}
