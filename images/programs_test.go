package images_test

import (
	"testing"
	"testing/fstest"

	"devctl/images"
)

func TestADeploymentDoesNotDependOnThePrograms(t *testing.T) {
	program := &fstest.MapFile{Data: []byte("a program")}
	with, err := images.Load(fstest.MapFS{"etcd": program, "etcdctl": program, images.DaemonBinary: program}, nil)
	if err != nil {
		t.Fatal(err)
	}
	without, err := images.Load(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if without.Store != "" || len(without.Services) != len(with.Services)-1 {
		t.Errorf("without their programs, the store is %q and the images are %v", without.Store, without.Refs())
	}
	if without.Deployed() != with.Deployed() || without.Node.Ref != with.Node.Ref {
		t.Errorf("got %v and %s, want %v and %s", without.Deployed(), without.Node.Ref, with.Deployed(), with.Node.Ref)
	}
}
