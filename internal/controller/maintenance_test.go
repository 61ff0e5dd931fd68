package controller

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/snapshot/amend"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/disruption"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/ops"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/opstest"
	"devctl/internal/pki"
	"devctl/test/poll"
)

func (s *simStack) startReboot(servers ...string) api.Maintenance {
	s.t.Helper()
	m, err := s.cli.StartMaintenance(s.t.Context(), api.MaintenanceRequest{ID: rand.Text(), Servers: servers})
	if err != nil {
		s.t.Fatal(err)
	}
	return m
}

func (s *simStack) cancelReboot() {
	s.t.Helper()
	if err := s.cli.CancelMaintenance(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}

func (s *simStack) awaitMaintenance(fits func(api.Maintenance) bool) api.Maintenance {
	s.t.Helper()
	return *eventuallyStatus(s.t, s.cli, func(st api.Status) error {
		if st.Maintenance == nil || !fits(*st.Maintenance) {
			return fmt.Errorf("the maintenance is %+v", st.Maintenance)
		}
		return nil
	}).Maintenance
}

func waitsFor(reason string) func(api.Maintenance) bool {
	return func(m api.Maintenance) bool { return strings.Contains(m.Waits, reason) }
}

func hasEnded(m api.Maintenance) bool { return !m.Ended.IsZero() }

// leaveAlone gives the leader time for several steps, and fails if it orders a reboot or starts another maintenance.
func (s *simStack) leaveAlone(last api.Maintenance) {
	s.t.Helper()
	orders := func() (count int32) {
		for _, server := range s.servers {
			count += server.reboots.Load()
		}
		return count
	}
	before := orders()
	time.Sleep(3 * time.Second) // there is no event to wait for
	now := s.awaitMaintenance(func(api.Maintenance) bool { return true })
	if after := orders(); after != before || now.ID != last.ID {
		s.t.Fatalf("the leader has ordered %d reboots, and the maintenance is %+v", after-before, now)
	}
}

// servicesOn returns the services that are assigned to a server.
func (s *simStack) servicesOn(server string) (names []string) {
	s.t.Helper()
	now, err := s.cli.Assignments(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	for _, a := range now.Assignments {
		if a.Node == server && a.Instance != nil {
			names = append(names, a.Service)
		}
	}
	return names
}

// openWindow deploys a window that is always open.
func (s *simStack) openWindow() {
	s.deployment.Settings = map[string]json.RawMessage{
		patching.SettingDowntime:       []byte(`true`),
		patching.Setting:               []byte(`true`),
		patching.Setting + ".days":     []byte(`["mon","tue","wed","thu","fri","sat","sun"]`),
		patching.Setting + ".hours":    []byte(`"00:00-24:00"`),
		patching.Setting + ".timeZone": []byte(`"` + zoneAtNoon() + `"`),
	}
	s.deploy()
}

// zoneAtNoon returns a time zone in which no day ends during a test.
func zoneAtNoon() string { return fmt.Sprintf("Etc/GMT%+d", time.Now().UTC().Hour()-12) }

func TestThreeServersRebootInTurn(t *testing.T) {
	s := startServers(t)
	queue := s.startReboot().Queue
	for turn, name := range queue {
		server := s.servers[name]
		server.await(&server.reboots)
		if services := s.servicesOn(name); len(services) > 0 {
			t.Errorf("%s reboots with %q", name, services)
		}
		for _, later := range queue[turn+1:] {
			if s.servers[later].reboots.Load() > 0 {
				t.Fatalf("%s reboots in the turn of %s", later, name)
			}
		}
		if name == "main-1" {
			s.stopLeader()
		}
		server.reboot()
	}
	m := s.awaitMaintenance(hasEnded)
	if m.Problem != "" || len(m.Done) != 3 {
		t.Fatalf("the maintenance ends as %+v", m)
	}
	s.openWindow()
	s.leaveAlone(m) // so the command can read its result
}

func TestAServerThatDoesNotReturnEndsTheMaintenance(t *testing.T) {
	s := startServers(t)
	s.deployment.Settings = map[string]json.RawMessage{patching.Setting + ".timeout": fmt.Append(nil, int64(10*time.Second))}
	s.deploy()
	queue := s.startReboot("main-2", "main-3").Queue
	first, second := s.servers[queue[0]], s.servers[queue[1]]
	first.await(&first.reboots)
	first.stop()
	if m := s.awaitMaintenance(hasEnded); !strings.HasPrefix(m.Problem, queue[0]+" has not come back") || second.reboots.Load() > 0 {
		t.Errorf("the maintenance ends as %+v, after %d reboots of the next server", m, second.reboots.Load())
	}
}

func TestADelayedRebootWaitsForALostServer(t *testing.T) {
	s := startServers(t)
	s.startReboot("main-2")
	delayed := s.servers["main-2"]
	delayed.await(&delayed.reboots) // apt still runs, so it does not obey
	s.members[2].Stop()             // the heartbeats of main-3 do not show that yet
	s.leaveAlone(s.awaitMaintenance(waitsFor("etcd member main-3")))
	s.members[2].Start()
	delayed.await(&delayed.reboots)
}

func TestACancelAlsoHoldsInTheWindow(t *testing.T) {
	s := startServers(t)
	started := s.startReboot()
	first := s.servers[started.Server()]
	first.await(&first.reboots)
	s.openWindow()
	s.cancelReboot()
	first.reboot()
	eventuallyStatus(t, s.cli, settled)
	s.leaveAlone(started)
}

func TestTheWindowStartsAMaintenance(t *testing.T) {
	s := startServers(t)
	s.openWindow()
	m := s.awaitMaintenance(func(m api.Maintenance) bool { return m.Scheduled })
	s.cancelReboot()
	s.leaveAlone(m)
}

func TestBrokenServicesDoNotStopTheWindow(t *testing.T) {
	s := startServers(t)
	wiki := s.addApp("wiki")
	wiki.release("image:1", 60)
	wiki.await("image:1", 1)
	for _, server := range s.servers {
		server.crash("app-wiki-web-1.service")
		server.crash("app-web-1.service") // web-2 still works on main-2
	}
	eventuallyStatus(t, s.cli, func(st api.Status) error {
		if slices.ContainsFunc(st.Services, func(one api.ServiceStatus) bool { return one.Ready == one.Instances }) {
			return fmt.Errorf("the services are %+v", st.Services)
		}
		return nil
	})

	s.openWindow()
	for _, name := range []string{"main-1", "main-3"} {
		server := s.servers[name]
		server.await(&server.reboots)
		server.reboot()
	}
	want := []string{
		"main-1 has rebooted",
		"main-2 has installed its updates, but does not reboot: service web is partly broken, and has a working instance there",
		"main-3 has rebooted",
	}
	if m := s.awaitMaintenance(hasEnded); m.Problem != "" || !slices.Equal(m.Done, want) {
		t.Errorf("the maintenance ends as %+v", m)
	}
}

func TestARebootWaitsForASoftRebootOfAnotherServer(t *testing.T) {
	s := startServers(t)
	other := s.servers["main-3"]
	other.setStopping(true)
	other.await(&other.releases)
	s.startReboot("main-2")
	s.leaveAlone(s.awaitMaintenance(waitsFor("main-3 is shutting down")))
	other.setStopping(false) // with the same boot
	wanted := s.servers["main-2"]
	wanted.await(&wanted.reboots)
	if len(s.servicesOn("main-3")) == 0 {
		t.Error("main-3 takes no services after its soft reboot")
	}
}

// snapshotFile is the path of a snapshot of etcd.
type snapshotFile string

func (f snapshotFile) Value(key string) ([]byte, error) { return amend.Value(string(f), key) }

func (f snapshotFile) Replace(pattern string, with map[string]string) error {
	return amend.Replace(string(f), pattern, with)
}

func TestARestoreResumesNoReboots(t *testing.T) {
	s := startServers(t)
	started := s.startReboot()
	first := s.servers[started.Server()]
	first.await(&first.reboots)
	file, err := os.Create(filepath.Join(t.TempDir(), "snapshot.db"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.cli.Snapshot(t.Context(), file)
	saved := snapshotFile(file.Name())
	if err := errors.Join(err, file.Close(), kinds.PrepareRestore(saved)); err != nil {
		t.Fatal(err)
	}
	restored, err := saved.Value(kind.Maintenance.String())
	if err != nil {
		t.Fatal(err)
	}
	controllertest.PutJSON(t, s.etcd(s.load("controller")), kind.Maintenance.String(), json.RawMessage(restored))
	if m := s.awaitMaintenance(hasEnded); m.Problem != "etcd was restored from a snapshot" {
		t.Errorf("the maintenance ends as %+v", m)
	}
	first.reboot()
	s.leaveAlone(started)
}

func (s *simStack) crash(server string) error {
	req := api.FaultRequest{ID: rand.Text(), Scope: api.ScopeNode, Name: server, Seconds: 10}
	_, err := s.cli.StartFault(s.t.Context(), req)
	return err
}

func (s *simStack) refusesCrash(server, reason string) {
	s.t.Helper()
	if err := s.crash(server); !controllertest.Refused(err, http.StatusConflict, reason) {
		s.t.Fatalf("a fault of %s: got %v, want a refusal with %q", server, err, reason)
	}
}

// asCommand returns the stack as a command has it.
func (s *simStack) asCommand() ops.Stack {
	return ops.Stack{Name: "test", API: s.cli, After: time.After, Say: s.t.Logf, Show: &opstest.Log{}}
}

func (s *simStack) refusesRoll(server, reason string) {
	s.t.Helper()
	answer, err := s.cli.TakeTurn(s.t.Context(), api.TurnRequest{Nodes: []string{server}})
	if answer.Granted || !strings.Contains(strings.Join(answer.Objections, "\n"), reason) {
		s.t.Fatalf("a roll of %s: got %+v and %v, want it to wait with %q", server, answer, err, reason)
	}
}

func TestNoTurnWithoutAQuorum(t *testing.T) {
	s := startServers(t)
	s.members[2].Stop() // the heartbeats of main-3 do not show that yet
	poll.Until(t, "etcd has a leader", func() error {
		_, err := s.cli.Status(t.Context())
		return err
	})
	s.refusesRoll("main-1", "no majority of etcd's members")

	s.members[1].Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if answer, err := s.cli.TakeTurn(ctx, api.TurnRequest{Nodes: []string{"main-1"}}); answer.Granted || err == nil {
		t.Errorf("got %+v, %v", answer, err)
	}
	s.members[1].Start()
	s.members[2].Start()
}

// TestATurnIsOneTransaction lets an update take its turn between the check of a fault and its write.
func TestATurnIsOneTransaction(t *testing.T) {
	s := startServers(t)
	db := &store.Store{Etcd: s.etcd(s.load("controller")), Log: slog.New(slog.DiscardHandler)}
	defer db.Close()
	con := connect(Config{}, db, pki.Pair{}).forKeepers()
	db.Keepers = kinds.Keepers(con)

	var turn kind.Store
	poll.Until(t, "a fault may start", func() error {
		stack, err := disruption.Survey(t.Context(), con, disruption.Fault)
		var answer api.TurnResponse
		if answer, turn = stack.Grant(t.Context(), disruption.Fault); !answer.Granted {
			return errors.Join(err, fmt.Errorf("%+v", answer))
		}
		return nil
	})
	if answer, err := s.cli.TakeTurn(t.Context(), api.TurnRequest{Nodes: []string{"main-1"}}); !answer.Granted {
		t.Fatal(answer, err)
	}
	if err := turn.Put(t.Context(), disruption.FaultsKey, []byte("{}")); err == nil {
		t.Error("the fault has got its turn too")
	}
}

// TestRolesKeepEachOthersTurns has the order of a local update. A worker without a turn would stop with its primaries.
func TestRolesKeepEachOthersTurns(t *testing.T) {
	s := startServers(t)
	for _, step := range []struct{ node, want string }{
		{"main-1", "main-1"}, {"data-1", "main-1"}, {"main-2", "main-2"},
	} {
		if answer, err := s.cli.TakeTurn(t.Context(), api.TurnRequest{Nodes: []string{step.node}}); !answer.Granted {
			t.Fatal(answer, err)
		}
		s.refusesCrash("main-3", "an update replaces "+step.want)
	}

	if err := s.cli.EndTurn(t.Context(), "main-2"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a fault may start", func() error { return s.crash("main-3") })
}

func TestRollsRebootsAndFaultsTakeTurns(t *testing.T) {
	s := startServers(t)
	rolled := s.servers["main-1"].id
	if _, err := machines.HandOver(t.Context(), s.asCommand(), rolled); err != nil {
		t.Fatal(err)
	}
	if services := s.servicesOn(rolled.Name); len(services) > 0 {
		t.Errorf("%s goes down with %q", rolled.Name, services)
	}
	s.refusesCrash("main-3", "an update replaces main-1")
	s.startReboot("main-2")
	s.leaveAlone(s.awaitMaintenance(waitsFor("an update replaces main-1")))

	_, undone := s.cli.Drain(t.Context(), api.DrainRequest{Node: rolled.Name, Undo: true})
	if _, err := (machines.Restart{}).WaitJoined(t.Context(), s.asCommand(), rolled); err != nil || undone != nil {
		t.Fatal(err, undone)
	}
	rebooted := s.servers["main-2"]
	rebooted.await(&rebooted.reboots)
	s.refusesRoll("main-3", "the maintenance of main-2 is in progress")
	s.refusesCrash("main-3", "the maintenance of main-2 is in progress")
	rebooted.reboot()
	s.awaitMaintenance(hasEnded)

	poll.Until(t, "a fault may start", func() error { return s.crash("main-3") })
	s.refusesRoll("main-1", "has yet to heal")
	s.servers["main-3"].stop()
	s.startReboot("main-1")
	s.leaveAlone(s.awaitMaintenance(waitsFor("has yet to heal")))
}
