package mainfiles_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/wake"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/mainfiles"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
	"devctl/test/poll"
)

func TestBackupsOnThreeMainNodes(t *testing.T) {
	t.Parallel()
	term, ca := controllertest.Lead(t), newAuthority(t)
	deployment := controllertest.Deployment(1, 0)
	deployment.Backups.Keep = 28
	deployment.Nodes = nil
	network := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), rand.IntN(250)) // controllers have a fixed port
	join := func(number int) (mainfiles.Files, *httptest.Server) {
		self := api.Identity{Name: fmt.Sprint("main-", number), Role: api.RoleMain, Address: fmt.Sprint(network, number)}
		files := mainfiles.Files{
			Store:   &store.Store{Etcd: term.Etcd, Self: self, Log: slog.New(slog.NewTextHandler(t.Output(), nil))},
			Backups: backup.Dir(t.TempDir() + "/devctl/test"), Transport: ca.transport(api.RoleMain),
		}
		files.Damaged = wake.New()
		listener, err := net.Listen("tcp", kind.HostPort(self.Address, api.ControllerPort))
		must(t, err)
		deployment.Nodes = append(deployment.Nodes, self)
		controllertest.PutJSON(t, term.Etcd, api.DeploymentKey, deployment)
		controllertest.PutJSON(t, term.Etcd, discovery.NodeKey(self.Name), api.NodeRecord{Identity: self})
		return files, ca.serve(files, listener)
	}
	take := func(leader mainfiles.Files, at time.Time) {
		t.Helper()
		place, info := leader.BackupPlace(deployment.Backups), backup.Info{Name: backup.Name(at), Time: at}
		file, err := place.Write(t.Context(), info.Name, 0, strings.NewReader("age-encryption.org/v1\nsome data"))
		must(t, err)
		info.Shards = []backup.File{file}
		must(t, place.Finish(t.Context(), info))
	}
	has := func(node mainfiles.Files, want int) error {
		if all, err := node.Backups.List(); err != nil || len(all) != want {
			return fmt.Errorf("%s has %d backups, want %d: %v", node.Self.Name, len(all), want, err)
		}
		return nil
	}

	first, firstServer := join(1)
	take(first, time.Now().Add(-2*time.Hour))
	second, _ := join(2)
	third, _ := join(3)
	take(first, time.Now().Add(-time.Hour))
	must(t, has(second, 1))
	must(t, has(third, 1))

	ctx, stop := context.WithCancel(t.Context())
	var keeping sync.WaitGroup
	defer keeping.Wait()
	defer stop()
	for _, node := range []mainfiles.Files{second, third} {
		keeping.Go(func() { _ = node.KeepBackups(ctx) })
		poll.Until(t, "the node has caught up", func() error { return has(node, 2) })
	}

	// A failing disk changes no time, so only the reader's request leads to a repair soon.
	all, err := second.Backups.List()
	must(t, err)
	file := filepath.Join(string(second.Backups), all[0].Name, backup.FileName(0))
	must(t, os.WriteFile(file, []byte("age-encryption.org/v1\nsame data"), 0o600))
	must(t, os.Chtimes(file, all[0].Time, all[0].Time))
	must(t, backup.Verify(ctx, second.BackupPlace(deployment.Backups), all[0]))
	poll.Until(t, "the copy is repaired", func() error { return backup.Verify(ctx, second.Backups, all[0]) })

	firstServer.Close()
	take(second, time.Now())
	must(t, has(second, 3))
	must(t, has(third, 3))
}
