package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
)

var (
	cache     = api.DropRedis.Named("cache")
	queue     = api.DropRedis.Named("queue")
	userFiles = api.DropVolume.Named("uploads")
)

// emptyRedis is the data file of a Redis without keys.
const emptyRedis = "REDIS0010\xff\xa9\xfd7\xfe\x89\xa7~\xeb"

// slowly is how long each piece of simulated work takes.
const slowly = 2 * time.Second

// keys is the data of a server or a volume. A restore gives "first" and "last" the same new value.
type keys map[string]string

func (k keys) isMixed() bool { return k["first"] != k["last"] }

// world is a stack with two servers and a volume, whose clients read and write all the time. It needs a bubble of synctest.
type world struct {
	*testing.T
	dir backup.Dir

	mu       sync.Mutex
	stored   map[string][]byte
	data     map[api.DropSubject]keys // of the servers that exist
	locked   map[api.DropSubject]bool
	disks    map[string]keys // the volume, by node
	home     string          // of the volume
	mounted  string          // the node on which its service runs, or ""
	written  map[api.DropSubject][]string
	saved    map[string]map[api.DropSubject]keys // by backup
	silent   bool                                // the worker does not respond
	saveFail error
	undoFail error

	depose context.CancelFunc
}

func newWorld(t *testing.T) *world {
	old := func() keys { return keys{"first": "old", "last": "old"} }
	w := &world{
		T: t, dir: backup.Dir(t.TempDir()), stored: map[string][]byte{},
		data: map[api.DropSubject]keys{cache: old(), queue: old()}, locked: map[api.DropSubject]bool{},
		disks: map[string]keys{"worker-1": old()}, home: "worker-1",
		written: map[api.DropSubject][]string{}, saved: map[string]map[api.DropSubject]keys{},
		depose: func() {},
	}
	w.elect()

	go func() {
		for range backoff.Ticks(t.Context(), 700*time.Millisecond) {
			w.locking(w.serveClients)
		}
	}()
	return w
}

func (w *world) locking(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// work takes its time, and then changes the world.
func (w *world) work(ctx context.Context, change func()) error {
	err := backoff.Sleep(ctx, slowly)
	if err == nil {
		w.locking(change)
	}
	return err
}

// serveClients lets each client write once. Those of the servers bypass the proxies, so only the lock stops them.
func (w *world) serveClients() {
	write := func(subject api.DropSubject, to keys) {
		if to.isMixed() {
			w.Errorf("%s serves half-replaced data", subject.Title())
		}
		key := fmt.Sprint("key-", len(w.written[subject]))
		to[key] = ""
		w.written[subject] = append(w.written[subject], key)
	}

	for subject, data := range w.data {
		if !w.locked[subject] {
			write(subject, data)
		}
	}
	if w.mounted != "" {
		write(userFiles, w.disks[w.mounted])
	}

	// The planner and the nodes follow the record.
	facts := w.state().Stored()
	for subject := range w.data {
		w.locked[subject] = facts.IsClosed(subject)
	}
	w.mounted = w.home
	if facts.IsClosed(userFiles) {
		w.mounted = ""
	}
}

// state needs the mutex.
func (w *world) state() kind.State {
	worker := api.Identity{Name: "worker-1", Role: api.RoleWorker}
	d := &api.Deployment{Nodes: []api.Identity{worker}}
	now := kind.State{
		Time: time.Now(), Deployment: d, Values: kind.Values{}, Units: kind.Units{},
		Target:  func() api.Target { return d.With(api.StackFacts{}) },
		Pending: func() []api.Assignment { return nil },
	}
	if !w.silent {
		now.Nodes = kind.Nodes{{Identity: worker}}
	}
	if w.mounted != "" {
		now.Assignments = []api.Assignment{{Node: w.mounted, Service: "web", Instance: &api.Instance{Volumes: []string{userFiles.Name}}}}
		now.Units[worker.Name] = map[string]api.UnitStatus{"app-web-1.service": {Active: "active"}}
	}

	if err := kind.Backups.Decode(now.Values, w.stored[kind.Backups.String()]); err != nil {
		w.Error(err)
	}
	return now
}

func (w *world) now() (s kind.State) {
	w.locking(func() { s = w.state() })
	return s
}

func (w *world) status() api.BackupStatus { return kind.Backups.In(w.now().Values) }

// controller returns one that reaches etcd until connected ends.
func (w *world) controller(connected context.Context) kind.Controller {
	store := func(_ context.Context, key string, change func([]byte) ([]byte, error)) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		text, err := change(w.stored[key])
		if err = errors.Join(err, connected.Err()); err == nil {
			w.stored[key] = text
		}
		return err
	}

	return kind.Controller{
		Log: slog.New(slog.DiscardHandler), Store: store,
		Look:         func(context.Context) (kind.State, error) { return w.now(), connected.Err() },
		Secret:       func(context.Context, string) (string, error) { return "secret", nil },
		CreateSecret: func(context.Context, string) error { return nil },
		List:         func(context.Context, string) (map[string][]byte, error) { return nil, nil },
		Backups:      func(*api.Deployment) backup.Place { return w.dir },
		Record:       func(*http.Request, string, ...any) {},
		Unavailable:  func(_ context.Context, cause error) error { return cause },
	}
}

// elect replaces the leader. The old one only notices that a little later.
func (w *world) elect() {
	w.depose()
	term, depose := context.WithCancel(w.Context())
	w.depose = depose
	ctx, stop := context.WithCancel(w.Context())
	context.AfterFunc(term, func() {
		_ = backoff.Sleep(w.Context(), time.Second) // the test may end first
		stop()
	})

	c := w.controller(term)
	elected := kind.Leader{Controller: c, Now: time.Now, Confirm: func(context.Context) error { return term.Err() }}
	keeper := w.sources().newKeeper(c)
	go func() { _ = keeper.Work(ctx, elected) }()
	go func() {
		for range backoff.Ticks(term, 300*time.Millisecond) {
			_, _ = keeper.Pass(term, elected, w.now()) // the next one tries again
		}
	}()
}

func (w *world) sources() Sources {
	saveOnly := func(ctx context.Context, _ kind.Controller, to *backup.Draft, d api.Drop) error {
		return w.save(ctx, to, d.DropSubject)
	}
	servers := kind.BackupSource{
		Save:  w.saveServers,
		Drops: kind.Dropper{Kind: api.DropRedis, SaveOnly: saveOnly, Stop: w.checkLocks, Resume: w.checkLocks, Undo: w.undo, Delete: w.delete},
	}
	volumes := kind.BackupSource{
		Save: func(ctx context.Context, _ kind.Controller, to *backup.Draft) error {
			return w.save(ctx, to, userFiles)
		},
		Drops: kind.Dropper{Kind: api.DropVolume, SaveOnly: saveOnly, Moves: w.mover()},
	}
	return Sources{servers, volumes}
}

func (w *world) saveServers(ctx context.Context, _ kind.Controller, to *backup.Draft) (err error) {
	for _, server := range []api.DropSubject{cache, queue} {
		if why := w.status().CheckWhole(server); why != nil {
			to.MissPart(backup.ServerPart.Named(server.Name), why)
		} else {
			err = errors.Join(err, w.save(ctx, to, server))
		}
	}
	return err
}

// save notes where the data is, and only reads it a while later.
func (w *world) save(ctx context.Context, to *backup.Draft, subject api.DropSubject) error {
	var node string
	var failure error
	w.locking(func() { node, failure = w.home, w.saveFail })
	if failure != nil {
		return Final(failure)
	}

	err := w.work(ctx, func() {
		data := w.data[subject]
		if subject == userFiles {
			data = w.disks[node]
		}
		if data.isMixed() || subject == userFiles && data == nil {
			w.Errorf("backup %s has %s as %v", to.Name, subject.Title(), data)
		}
		if w.saved[to.Name] == nil {
			w.saved[to.Name] = map[api.DropSubject]keys{}
		}
		w.saved[to.Name][subject] = maps.Clone(data)
	})
	if err != nil {
		return err
	}

	file, err := to.WriteEncrypted(ctx, func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(emptyRedis)), nil })
	file.Keys = 1
	file.Empty = false
	to.Servers = append(to.Servers, backup.Server{SavedServer: api.SavedServer{Name: subject.Name}, File: file})
	return err
}

func (w *world) checkLocks(_ context.Context, _ kind.Controller, s kind.State, selected func(api.DropSubject) bool) (err error) {
	w.locking(func() {
		for subject := range w.data {
			if selected(subject) && w.locked[subject] != s.Stored().IsClosed(subject) {
				err = fmt.Errorf("%s has not changed yet", subject.Title())
			}
		}
	})
	return err
}

func (w *world) undo(ctx context.Context, _ kind.Controller, d api.Drop) (failure error) {
	if w.locking(func() { failure = w.undoFail }); failure != nil {
		return failure
	}
	if err := w.work(ctx, func() { w.data[d.DropSubject] = keys{"first": "flushed"} }); err != nil {
		return err
	}
	return w.work(ctx, func() { w.data[d.DropSubject] = maps.Clone(w.saved[d.Backup][d.DropSubject]) })
}

func (w *world) delete(ctx context.Context, _ kind.Leader, d api.Drop) error {
	return w.work(ctx, func() { delete(w.data, d.DropSubject) })
}

func (w *world) mover() kind.Mover {
	return kind.Mover{
		Prepare: func(ctx context.Context, _ kind.Controller, _ api.VolumeGroup) error { return w.work(ctx, func() {}) },
		Copy: func(ctx context.Context, _ kind.Controller, g api.VolumeGroup) error {
			w.locking(func() { w.disks[g.To] = maps.Clone(w.disks[g.From]) })
			return w.work(ctx, func() {})
		},
		Switch: func(ctx context.Context, _ kind.Leader, g api.VolumeGroup) error {
			return w.work(ctx, func() { w.home = g.To })
		},
		Discard: func(ctx context.Context, _ kind.Controller, node string, _ []string) error {
			return w.work(ctx, func() { delete(w.disks, node) })
		},
	}
}

// caller is a command, and the controller that it has reached.
type caller struct {
	*world
	ctx context.Context
	kind.Controller
}

func (w *world) caller() caller { return caller{w, w.Context(), w.controller(w.Context())} }

// post sends a request to a route of the package.
func (c caller) post(path string) error {
	r := httptest.NewRequestWithContext(c.ctx, http.MethodPost, path, nil)
	routes := c.sources().newKeeper(c.Controller).Routes
	at := slices.IndexFunc(routes, func(rt kind.Route) bool { return rt.Method == r.Method && rt.Path == r.URL.Path })
	return routes[at].Handle(httptest.NewRecorder(), r)
}

func (c caller) deleteServer(query string) error {
	r := httptest.NewRequestWithContext(c.ctx, http.MethodDelete, "/"+query, nil)
	return Delete(c.Controller, httptest.NewRecorder(), r, c.now(), Deletion{DropSubject: cache})
}

// replace gives a server new values. That takes longer than a drop outlives its holder.
func (c caller) replace(what Replacement) error {
	return Replace(c.ctx, c.Controller, what, func(ctx context.Context) (err error) {
		value := time.Now().String()
		for _, key := range []string{"first", "last"} {
			c.locking(func() {
				if data, exists := c.data[what.DropSubject]; exists && err == nil {
					data[key] = value
				}
			})
			if key == "first" {
				err = backoff.Sleep(ctx, holdTime*3/2)
			}
		}
		return err
	})
}

func (c caller) startOnVolume(action api.Activity) error {
	group := &api.VolumeGroup{Names: []string{userFiles.Name}}
	if action == api.ActivityMove {
		c.locking(func() { group.From, group.To = c.home, c.home+"1" })
	}
	drop := api.Drop{DropSubject: userFiles, Action: action, Restore: true, Replaced: action == api.ActivitySave, Group: group}
	_, err := Start(c.ctx, c.Store, drop, time.Now())
	return err
}

// settle waits until no operation makes progress by itself.
func (w *world) settle() {
	w.Helper()
	waitsForUser := func(o api.Operation) bool { return o.Step == "closed" || o.Step == string(api.DropInterrupted) }
	for end := time.Now().Add(15 * time.Minute); len(slices.DeleteFunc(w.status().Operations(), waitsForUser)) > 0; {
		if time.Sleep(time.Second); time.Now().After(end) {
			w.Fatalf("these do not end: %+v", w.status().Operations())
		}
	}
	time.Sleep(slowly)
}

// checkWrites fails if an acknowledged write is neither in the data, nor in the backup of the drop that has ended its writes.
func (w *world) checkWrites() {
	w.Helper()
	drops := w.status().Drops
	w.mu.Lock()
	defer w.mu.Unlock()

	for subject, acknowledged := range w.written {
		var places []keys
		if data, exists := w.data[subject]; exists {
			places = append(places, data)
		} else if subject == userFiles {
			places = append(places, w.disks[w.home])
		}
		for _, d := range drops {
			if d.Step == api.DropDone && !d.Restore && !d.NoBackup && (d.DropSubject == subject || d.Kind == api.DropStack && len(places) > 0) {
				places = append(places, w.saved[d.Backup][subject])
			}
		}

		for _, place := range places {
			if at := slices.IndexFunc(acknowledged, func(key string) bool { _, found := place[key]; return !found }); at >= 0 {
				w.Errorf("%s of %s is lost; the drops are %+v", acknowledged[at], subject.Title(), drops)
			}
		}
	}
}

// checkOpen fails unless all clients write again, and the volume is on one node.
func (w *world) checkOpen() {
	w.Helper()
	left := w.status().Operations()
	w.mu.Lock()
	defer w.mu.Unlock()

	for subject := range w.data {
		if w.locked[subject] {
			w.Errorf("%s stays locked", subject.Title())
		}
	}
	if len(left) > 0 || w.mounted != w.home || len(w.disks) != 1 {
		w.Errorf("the service runs on %q, %d nodes have its volume, and these are left: %+v", w.mounted, len(w.disks), left)
	}
}
