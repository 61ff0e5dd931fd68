package mainfiles_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/api/mainlink"
	"devctl/internal/backup"
	"devctl/internal/base/jsonfile"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/mainfiles"
	"devctl/internal/controller/server"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/image/bundlestore"
	"devctl/internal/pki"
	"devctl/test/poll"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serve starts a controller's routes for its files. as returns the transport of a node with a role.
func serve(t *testing.T, disk mainfiles.Disk, leading *atomic.Bool) (url string, as func(api.Role) http.RoundTripper) {
	term := controllertest.Lead(t)
	controllertest.PutJSON(t, term.Etcd, api.DeploymentKey, controllertest.Deployment(1, 0))
	files := mainfiles.Files{Store: term.Store, Leading: leading, Disk: disk}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	ca := newAuthority(t)
	return ca.serve(files, listener).URL, ca.transport
}

// authority gives certificates to controllers and nodes.
type authority struct {
	t  *testing.T
	ca pki.Pair
}

func newAuthority(t *testing.T) authority {
	ca, err := pki.NewAuthority("test", time.Now())
	must(t, err)
	return authority{t, ca}
}

func (a authority) issue(p pki.Profile) pki.Pair {
	p.Validity = time.Hour
	pair, err := a.ca.Issue(p, time.Now())
	must(a.t, err)
	return pair
}

func (a authority) serve(files mainfiles.Files, listener net.Listener) *httptest.Server {
	own := a.issue(pki.Profile{CommonName: "root", Server: true, Addresses: []string{api.ControllerName}})
	config, err := pki.ServerTLS(a.ca.Cert, own)
	must(a.t, err)
	router := &server.Router{Routes: files.Routes(), Log: files.Log}
	s := &httptest.Server{Listener: listener, Config: &http.Server{Handler: router}, TLS: config}
	s.StartTLS()
	a.t.Cleanup(s.Close)
	return s
}

func (a authority) transport(role api.Role) http.RoundTripper {
	pair := a.issue(pki.Profile{CommonName: "bootstrap-" + string(role), Organization: server.OrgBootstrap, Client: true})
	config, err := pki.ClientTLS(a.ca.Cert, pair)
	must(a.t, err)
	return mainlink.Transport(config)
}

func TestFilesOfMainNodes(t *testing.T) {
	t.Parallel()
	ctx, disk := t.Context(), mainfiles.Disk{Images: bundlestore.Dir(t.TempDir()), Backups: backup.Dir(t.TempDir() + "/devctl/test")}
	url, as := serve(t, disk, new(atomic.Bool))
	node := func(role api.Role) bundlestore.Depot {
		return bundlestore.Depot{Own: bundlestore.Dir(t.TempDir()), Peers: []string{url + mainlink.Images}, Transport: as(role)}
	}
	const object = api.DepotImages + "/web-1.tar.gz"
	must(t, node(api.RoleMain).Put(ctx, object, nil, strings.NewReader("image"), 5, api.HashOf("image")))
	for role, want := range map[api.Role]bool{api.RoleMain: true, api.RoleWorker: false} {
		if got, err := node(role).Exists(ctx, object); got != want {
			t.Errorf("a node of role %s finds the image: %v, %v", role, got, err)
		}
	}

	place := backup.Remote{URL: url + mainlink.Backups, Transport: as(api.RoleMain)}
	info := backup.Info{Time: time.Now()}
	info.Name = backup.Name(info.Time)
	if _, err := place.Find(ctx, info.Name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("before the first backup: got %v", err)
	}
	file, err := place.Write(ctx, info.Name, 0, strings.NewReader("age-encryption.org/v1\nsome data"))
	must(t, err)
	info.Shards = []backup.File{file}
	must(t, place.Finish(ctx, info))
	if all, err := disk.Backups.List(); len(all) != 1 {
		t.Errorf("the disk has %v, %v", all, err)
	}
}

func TestCopyingSnapshots(t *testing.T) {
	t.Parallel()
	ctx, leading := t.Context(), new(atomic.Bool)
	theirs, own := &mainfiles.Snapshots{Dir: snapshot.Dir(t.TempDir())}, &mainfiles.Snapshots{Dir: snapshot.Dir(t.TempDir())}
	url, as := serve(t, mainfiles.Disk{Snapshots: theirs}, leading)
	database := make([]byte, 512)
	sum := sha256.Sum256(database)
	taken, err := theirs.Add(ctx, time.Now(), 7, bytes.NewReader(append(database, sum[:]...)))
	must(t, err)
	copyAs := func(role api.Role) (all []snapshot.Info, keys snapshot.Latest, err error) {
		files := mainfiles.Files{Snapshots: own, Transport: as(role)}
		files.Leading = new(atomic.Bool)
		err = files.CopySnapshot(ctx, url+mainlink.Snapshots)
		all, _ = own.Dir.List()
		_ = jsonfile.Read(filepath.Join(string(own.Dir), snapshot.LatestFile), &keys)
		return all, keys, err
	}

	if all, _, err := copyAs(api.RoleMain); err != nil || len(all) > 0 {
		t.Errorf("from a node that does not lead: got %v, %v", all, err)
	}
	leading.Store(true)
	if all, _, err := copyAs(api.RoleWorker); err == nil || len(all) > 0 {
		t.Errorf("as a worker: got %v, %v", all, err)
	}
	for _, pattern := range []string{"first", "second"} {
		must(t, theirs.SetLatest(snapshot.Latest{Pattern: pattern}))
		all, keys, err := copyAs(api.RoleMain)
		if err != nil || len(all) != 1 || all[0].Name != taken.Name || all[0].SHA256 != taken.SHA256 || keys.Pattern != pattern {
			t.Errorf("got %v, %v, %v; want %v and the keys %q", all, keys, err, taken, pattern)
		}
	}

	data := snapshot.Data(taken.Name)
	damage := func(s *mainfiles.Snapshots, file string) {
		must(t, os.WriteFile(filepath.Join(string(s.Dir), file), []byte("damaged"), 0o600))
	}
	wantIntact := func(when string) {
		t.Helper()
		all, keys, err := copyAs(api.RoleMain)
		_, damaged := snapshot.Check(filepath.Join(string(own.Dir), data))
		if err != nil || damaged != nil || len(all) != 1 || keys.Pattern != "second" {
			t.Errorf("%s: got %v, %v, %v, %v", when, all, keys, err, damaged)
		}
	}
	for _, file := range []string{data, snapshot.LatestFile, snapshot.InfoDir + "/" + taken.Name + ".json"} {
		damage(own, file)
		wantIntact("after damage to " + file)
	}
	damage(theirs, data)
	wantIntact("after damage to the leader's file")
}

func TestCopyingImagesLeavesAResult(t *testing.T) {
	t.Parallel()
	for _, deployment := range []*api.Deployment{nil, new(controllertest.Deployment(1, 0))} {
		files := mainfiles.Files{Images: bundlestore.Dir(t.TempDir())}
		files.Store = &store.Store{Log: slog.New(slog.DiscardHandler)}
		assigned := func(context.Context) (api.Assigned, error) { return api.Assigned{Deployment: deployment}, nil }
		ended := make(chan error)
		go func() { ended <- files.KeepImages(t.Context(), assigned) }()
		t.Cleanup(func() { <-ended })
		var failures []byte
		poll.Until(t, "there is a result", func() (err error) {
			failures, err = os.ReadFile(files.Images.ResultFile())
			return err
		})
		if lacksImages := deployment != nil; lacksImages != (len(failures) > 0) {
			t.Errorf("the node lacks images: %v, and reports %q", lacksImages, failures)
		}
	}
}
