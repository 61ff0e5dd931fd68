package databases_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/databases"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/planner"
	"devctl/units"
)

func mysql(tag string) api.Service {
	return api.Service{
		Name:        "db",
		Image:       "mysql:" + tag,
		Instances:   1,
		Environment: map[string]string{"MYSQL_PASSWORD": "first"},
		Volumes:     []api.Volume{{Name: "db", Target: "/var/lib/mysql"}},
	}
}

// stack is a leader whose passes the test makes. Its nodes start every unit at once.
type stack struct {
	*testing.T
	*controllertest.Story
	guard     databases.Guard
	noBackups bool
	setup     api.SetupStatus // of each database
}

// newStack returns one on which a service has worked.
func newStack(t *testing.T, service api.Service) *stack {
	t.Parallel()
	s := &stack{T: t, Story: controllertest.NewStory(t)}
	s.guard = databases.Guard{Term: controllertest.Lead(t), HasBackups: func(*api.Deployment) bool { return !s.noBackups }}
	s.State.Volumes = map[string]string{}
	s.State.Values = kind.Values{}
	s.State.Deployment.Settings = map[string]json.RawMessage{volumebackups.Setting: json.RawMessage("true")}
	s.deploy(service)
	return s
}

func (s *stack) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// deploy makes passes with another service, without a check.
func (s *stack) deploy(service api.Service) {
	s.State.Deployment.Services = []api.Service{service}
	for range 8 {
		s.pass()
	}
}

func (s *stack) pass() {
	stored := controllertest.ReadState(s.T, s.guard.Term)
	s.State.Revision = stored.Revision
	s.State.Databases = stored.Databases
	s.must(kind.Backups.Decode(s.State.Values, []byte(cmp.Or(controllertest.Get(s.T, s.guard.Etcd, kind.Backups.String()), "{}"))))

	observed := s.State.Observed()
	due, err := s.guard.Admit(s.Context(), &s.State, observed, planner.Next(s.State.Operations(), s.State.Assignments, observed))
	s.must(err)
	s.State.Apply(due...)

	for _, a := range s.State.Assignments {
		unit := api.UnitStatus{Name: a.Unit, Hash: a.Hash, Active: "active", Sub: "running", Setup: s.setup}
		if units.IsHalted(a.Text) {
			unit.Active = "inactive"
		}
		s.State.Units[a.Node][a.Unit] = unit
		for _, volume := range a.Instance.Mounted() {
			s.State.Volumes[volume] = a.Node
		}
	}
}

func (s *stack) runs(image string) {
	s.Helper()
	if !slices.ContainsFunc(s.State.Assignments, func(a api.Assignment) bool { return strings.Contains(a.Text, " "+image) }) {
		s.Fatalf("%s does not run: %+v", image, s.State.Databases)
	}
}

// endBackup ends the requested backup, makes a pass, and returns its name.
func (s *stack) endBackup(how func(*api.Drop)) (name string) {
	s.Helper()
	s.must(kind.Backups.Change(s.Context(), s.guard.Keys(), func(b *api.BackupStatus) {
		if len(b.Drops) != 1 || !b.Drops[0].Running() || !b.Drops[0].Replaced || b.Drops[0].Name != "db" {
			s.Fatalf("no backup of only the volume was requested: %+v", b.Drops)
		}
		name = b.Drops[0].Begun.Format(time.RFC3339Nano)
		b.Drops[0].Backup = name
		how(&b.Drops[0])
	}))
	s.pass()
	return name
}

func succeeds(d *api.Drop) { d.Step = api.DropDone }

func (s *stack) allow(change api.DatabaseChange) {
	s.must(store.Change(s.Context(), s.guard.Term, discovery.DatabasesKey, func(all *state.Databases) {
		(*all)["db"] = databases.Allow((*all)["db"], change)
	}))
	s.pass()
}

func secrets(_ context.Context, name string) (string, error) { return "value of " + name, nil }

// refusal returns why a deployment of a service is refused, or "".
func (s *stack) refusal(service api.Service) string {
	change := databases.Change{Before: s.State, Services: []api.Service{service}, Secrets: secrets, Again: "devctl rollback 1"}
	if err := change.Check(s.Context()); err != nil {
		return err.Error()
	}
	return ""
}

func (s *stack) refuses(service api.Service, wanted ...string) {
	s.Helper()
	got := s.refusal(service)
	for _, want := range wanted {
		if !strings.Contains(got, want) {
			s.Errorf("the refusal lacks %q: %s", want, got)
		}
	}
}

func (s *stack) accepts(service api.Service) {
	s.Helper()
	if got := s.refusal(service); got != "" {
		s.Errorf("it is refused: %s", got)
	}
}

func TestAnUpgradeAndTheWayBack(t *testing.T) {
	s := newStack(t, mysql("8.0"))
	s.deploy(mysql("8.4"))
	s.runs("mysql:8.0")
	if got := databases.Conditions(s.State); len(got) != 1 || !strings.Contains(got[0].Message, "after a backup") {
		t.Errorf("the conditions are %+v", got)
	}

	backup := s.endBackup(succeeds)
	s.runs("mysql:8.4")
	if !s.State.Upgrades("db") {
		t.Error("the upgrade has a time limit")
	}
	s.pass()
	if s.State.Upgrades("db") {
		t.Error("the upgrade never ends")
	}

	steps := "devctl service stop db\n  devctl backup restore " + backup + " --volume db\n" +
		"  devctl service allow db older-image\n  devctl rollback 1\n"
	s.refuses(mysql("8.0"), steps)

	stopped := mysql("8.4")
	stopped.Control.Stopped = true
	s.accepts(stopped)
	s.deploy(stopped)
	s.allow(api.OlderImage)
	if !databases.Resume(s.State, []api.Service{stopped})[0].Control.Stopped {
		t.Error("the new image would start on the restored files")
	}

	stopped.Image = "mysql:8.0"
	back := databases.Resume(s.State, []api.Service{stopped})[0]
	s.accepts(back)
	s.deploy(back)
	s.endBackup(succeeds)
	s.runs("mysql:8.0")
	s.accepts(mysql("8.4"))
	if allowed := s.State.Databases["db"].Allowed; len(allowed) > 0 {
		t.Errorf("it still allows %q", allowed)
	}
}

func TestNoNewImageWithoutABackup(t *testing.T) {
	for name, fail := range map[string]func(s *stack){
		"it has failed": func(s *stack) {
			s.deploy(mysql("8.4"))
			s.endBackup(func(d *api.Drop) { d.Step = api.DropFailed })
		},
		"the stack has none": func(s *stack) {
			s.noBackups = true
			s.deploy(mysql("8.4"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStack(t, mysql("8.0"))
			fail(s)
			s.runs("mysql:8.0")
			if problem := s.State.Databases["db"].Problem; !strings.Contains(problem, "devctl service allow db no-backup") {
				t.Errorf("the problem is %q", problem)
			}

			s.deploy(mysql("8.0")) // the rollback
			if d := s.State.Databases["db"]; d.Problem != "" || !d.Asked.IsZero() {
				t.Errorf("the next deployment would fail too: %+v", d)
			}

			s.allow(api.NoBackup)
			s.deploy(mysql("8.4"))
			s.runs("mysql:8.4")
			s.refuses(mysql("8.0"), "devctl backup list")
		})
	}
}

func TestANewImageWaitsForAMove(t *testing.T) {
	s := newStack(t, mysql("8.0"))
	setDrops := func(drops ...api.Drop) {
		s.must(kind.Backups.Change(s.Context(), s.guard.Keys(), func(b *api.BackupStatus) { b.Drops = drops }))
	}
	setDrops(api.Drop{DropSubject: api.DropVolume.Named("db"), Action: api.ActivityMove, Step: api.DropPreparing})
	s.deploy(mysql("8.4"))
	s.runs("mysql:8.0")

	setDrops()
	s.pass()
	s.endBackup(succeeds)
	s.runs("mysql:8.4")
}

func TestTheRecordOutlivesTheServiceButNotTheVolume(t *testing.T) {
	s := newStack(t, mysql("8.0"))
	other := api.Service{Name: "web", Image: "web:1", Instances: 1}
	changed := mysql("8.0")
	changed.Environment["MYSQL_PASSWORD"] = "second"

	s.deploy(other)
	s.refuses(changed, "MYSQL_PASSWORD")

	delete(s.State.Volumes, "db")
	s.accepts(changed)
	s.deploy(mysql("8.4"))
	s.runs("mysql:8.4")
}

func TestAStackOfAnEarlierReleaseIsAdopted(t *testing.T) {
	s := newStack(t, mysql("8.4"))
	for _, tag := range []string{"8.0", "8.4"} {
		_, _, err := history.Add(t.Context(), s.guard.Term, s.State, []api.Service{mysql(tag)})
		s.must(err)
	}
	controllertest.PutJSON(t, s.guard.Etcd, discovery.DatabasesKey, state.Databases{})
	s.State.Worked = &state.Worked{Services: []api.Service{mysql("8.4")}}

	s.deploy(mysql("9"))
	s.runs("mysql:8.4")
	s.refuses(mysql("8.0"), "mysql:8.0 on files that mysql:8.4 may have converted")
}

func TestPasswords(t *testing.T) {
	with := func(variables map[string]string, files ...api.File) api.Service {
		service := mysql("8.4")
		service.Environment = variables
		service.Files = files
		return service
	}
	inFile := func(content string) api.Service {
		return with(map[string]string{"MYSQL_PASSWORD_FILE": "/run/secrets/db"}, api.File{Path: "/run/secrets/db", Content: content})
	}
	first := with(map[string]string{"MYSQL_PASSWORD": "value of a"})
	s := newStack(t, first)

	s.accepts(with(map[string]string{"MYSQL_PASSWORD": "${secret:a}", "TZ": "UTC"}))
	s.accepts(with(map[string]string{"MARIADB_PASSWORD": "value of a"}))
	s.accepts(with(nil))
	s.accepts(inFile("${secret:a}\n"))
	s.refuses(inFile("${secret:b}"), "a new MYSQL_PASSWORD")
	s.refuses(with(map[string]string{"MYSQL_PASSWORD": "value of a", "MYSQL_ROOT_PASSWORD": "new"}), "a new MYSQL_ROOT_PASSWORD")

	second := with(map[string]string{"MYSQL_PASSWORD": "second"})
	s.refuses(second, "devctl service connect db", "devctl service allow db new-password")
	s.allow(api.NewPassword)
	s.accepts(second)
	s.deploy(second)
	s.refuses(first, "a new MYSQL_PASSWORD")

	s.deploy(first) // a rollback, after which the database still has the second one
	s.accepts(second)
	if stored := controllertest.Get(t, s.guard.Etcd, discovery.DatabasesKey); strings.Contains(stored, "second") {
		t.Errorf("the record has a password: %s", stored)
	}
}

func TestHostname(t *testing.T) {
	queue := api.Service{Name: "db", Image: "rabbitmq:4", Instances: 1, Volumes: []api.Volume{{Name: "db", Target: "/var/lib/rabbitmq"}}}
	s := newStack(t, queue)

	queue.Name = "broker"
	s.refuses(queue, "add `hostname: db-1` to broker", "devctl service allow db new-hostname")
	queue.Network.Hostname = "db-1"
	s.accepts(queue)

	queue.Network.Hostname = "other"
	s.allow(api.NewHostname)
	s.accepts(queue)
}

func postgres(tag string, facts *api.DatabaseImage, change func(*api.Service)) api.Service {
	s := api.Service{
		Name:      "db",
		Image:     "localhost/devctl-services/db:" + api.HashOf(fmt.Sprint(tag, facts != nil && facts.Major == "18"))[:12],
		Origin:    &api.Origin{Image: &api.Pin{Name: "postgres:" + tag}, Database: facts},
		Instances: 1,
		Volumes:   []api.Volume{{Name: "db", Target: "/var/lib/postgresql/data"}},
	}
	if change != nil {
		change(&s)
	}
	return s
}

func TestChangesThatAreSureToFail(t *testing.T) {
	version17 := &api.DatabaseImage{Major: "17", Directory: "/var/lib/postgresql/data"}
	version18 := &api.DatabaseImage{Major: "18", Directory: "/var/lib/postgresql/18/docker"}
	withData := func(dir string) func(*api.Service) {
		return func(s *api.Service) { s.Environment = map[string]string{"PGDATA": dir} }
	}
	below := withData("/var/lib/postgresql/data/pgdata")
	otherDatadir := mysql("8.4")
	otherDatadir.Command = []string{"--datadir=/var/lib/mysql/new"}

	for name, tc := range map[string]struct {
		runs, next api.Service
		want       string
		allow      api.DatabaseChange
	}{
		"a minor version": {runs: postgres("17.1", version17, nil), next: postgres("17.2", version17, nil)},
		"a major version": {
			runs: postgres("latest", version17, nil), next: postgres("latest", version18, nil),
			want: "PostgreSQL 18, which cannot open the files of version 17", allow: api.NewMajor,
		},
		"only the tag is known": {
			runs: postgres("15", nil, nil), next: postgres("17", version17, nil),
			want: "PostgreSQL 17, which cannot open the files of version 15", allow: api.NewMajor,
		},
		"a subdirectory": {
			runs: postgres("17", version17, nil), next: postgres("17", version17, below),
			want: "empty database in /var/lib/postgresql/data/pgdata", allow: api.NewDirectory,
		},
		"the same on an earlier record": {
			runs: postgres("17", nil, nil), next: postgres("17", version17, below),
			want: "empty database in /var/lib/postgresql/data/pgdata", allow: api.NewDirectory,
		},
		"PGDATA is removed": {
			runs: postgres("17", nil, below), next: postgres("17", version17, nil),
			want: "has its files at /var/lib/postgresql/data/pgdata", allow: api.NewDirectory,
		},
		"the volume gets another path": {
			runs: postgres("17", version17, nil),
			next: postgres("17", version17, func(s *api.Service) { s.Volumes[0].Target = "/var/lib/postgresql" }),
			want: "empty database", allow: api.NewDirectory,
		},
		"PGDATA follows the volume": {
			runs: postgres("17", version17, nil),
			next: postgres("17", version17, func(s *api.Service) { withData("/pg")(s); s.Volumes[0].Target = "/pg" }),
		},
		"an option of MySQL": {runs: mysql("8.4"), next: otherDatadir, want: "empty database in /var/lib/mysql/new", allow: api.NewDirectory},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStack(t, tc.runs)
			if tc.want != "" {
				s.refuses(tc.next, tc.want, "devctl service allow db "+string(tc.allow))
				s.allow(tc.allow)
			}
			s.accepts(tc.next)
		})
	}
}

func TestAWrapperHidesNoNewPassword(t *testing.T) {
	wrapped := mysql("8.4")
	wrapped.Command = []string{"/start-db.sh"}
	s := newStack(t, wrapped)

	wrapped.Environment = map[string]string{"MYSQL_PASSWORD": "second"}
	s.refuses(wrapped, "a new MYSQL_PASSWORD")
}

func TestARollbackKeepsOnlyTheNewPassword(t *testing.T) {
	release := func(password, host string) []api.Service {
		db := mysql("8.4")
		db.Environment["MYSQL_PASSWORD"] = password
		variables := map[string]string{"DATABASE_URL": "mysql://app:" + url.PathEscape(password) + "@db", "MAIL": host}
		migrate := api.Service{Name: "migrate", Image: "web:1", Environment: variables, Trigger: &api.Trigger{}}
		return []api.Service{db, migrate, {Name: "web", Image: "web:1", Instances: 1, Environment: variables}}
	}
	earlier := release("first", "good")
	s := newStack(t, earlier[0])
	expect := func(when, password string) {
		t.Helper()
		s.State.Deployment.Services = release("se/cond", "bad")
		got, err := databases.KeepPasswords(t.Context(), s.State, earlier, secrets)
		s.must(err)

		want := release(password, "good")
		want[1] = earlier[1]
		if !reflect.DeepEqual(api.WithoutOrigins(got), want) {
			t.Errorf("%s: got %+v", when, got)
		}
	}

	expect("the database lacks it", "first")
	s.State.Deployment.Services = earlier[:1]
	s.allow(api.NewPassword)
	expect("the user has set it", "se/cond")
	s.deploy(release("se/cond", "bad")[0])
	expect("the database has restarted", "se/cond")
}

var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

// newFillingStack returns one whose new database runs its init scripts.
func newFillingStack(t *testing.T, seen api.SetupStatus) *stack {
	s := newStack(t, api.Service{Name: "web", Image: "web:1", Instances: 1})
	s.setup = seen
	s.deploy(mysql("8.4"))
	return s
}

func (s *stack) see(setup api.SetupStatus) {
	s.setup = setup
	s.deploy(s.State.Deployment.Services[0])
}

func TestAFirstStartIsNotInterrupted(t *testing.T) {
	s := newFillingStack(t, api.SetupStatus{Busy: true, Started: noon})
	changed := mysql("8.4")
	changed.Command = []string{"--skip-log-bin"}
	s.accepts(mysql("8.4"))
	s.refuses(changed, "still in its first start", "devctl service allow db first-start")

	s.see(api.SetupStatus{Started: noon})
	s.accepts(changed)
}

func TestWhatLeavesAVolumeHalfFilled(t *testing.T) {
	stopped := mysql("8.4")
	stopped.Control.Stopped = true
	filling := api.SetupStatus{Busy: true, Started: noon}
	crashed := api.SetupStatus{Started: noon.Add(time.Minute), Crash: "db exited with code 1"}
	restarted := api.SetupStatus{Started: noon.Add(time.Minute)}

	for name, tc := range map[string]struct {
		first      api.SetupStatus
		then       func(*stack)
		halfFilled bool
	}{
		"a crash":                   {filling, func(s *stack) { s.see(crashed) }, true},
		"a crash before any look":   {crashed, func(*stack) {}, true},
		"a power cut":               {filling, func(s *stack) { s.see(restarted) }, true},
		"a stop":                    {filling, func(s *stack) { s.deploy(stopped) }, true},
		"a stop before any file":    {api.SetupStatus{Busy: true}, func(s *stack) { s.deploy(stopped) }, false},
		"a crash after its end":     {api.SetupStatus{Started: noon}, func(s *stack) { s.see(crashed) }, false},
		"a power cut after its end": {api.SetupStatus{Started: noon}, func(s *stack) { s.see(restarted) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFillingStack(t, tc.first)
			tc.then(s)
			if got := databases.Conditions(s.State).With(api.CodeVolumeHalfFilled); (len(got) > 0) != tc.halfFilled {
				t.Fatalf("the conditions are %+v", got)
			}

			if tc.halfFilled {
				s.refuses(mysql("8.4"), "only half filled", "devctl volume delete db", "devctl service allow db first-start")
				s.accepts(stopped)
				s.allow(api.FirstStart)
			}
			s.accepts(mysql("8.4"))
			s.deploy(mysql("8.4"))
			s.runs("mysql:8.4")
		})
	}
}

func TestADeletedVolumeBeginsAgain(t *testing.T) {
	s := newFillingStack(t, api.SetupStatus{Started: noon, Crash: "db exited with code 1"})
	s.deploy(api.Service{Name: "web", Image: "web:1", Instances: 1})
	delete(s.State.Volumes, "db")
	s.accepts(mysql("8.4"))
}

func TestAnImportedVolumeHasNoFirstStart(t *testing.T) {
	s := newStack(t, api.Service{Name: "web", Image: "web:1", Instances: 1})
	s.State.Volumes["db"] = "worker-1"
	s.setup = api.SetupStatus{Busy: true, Started: noon, Crash: "db exited with code 1"}
	s.deploy(mysql("8.4"))
	s.accepts(mysql("8.4"))
}
