package postgresbackups

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/clouds/aws/s3store/s3storetest"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/test/testimage"
)

// rig is a leading controller and a node, with one real PostgreSQL in Docker. Only etcd and Patroni are missing.
type rig struct {
	*testing.T
	k     keeper
	node  *node
	image string
	place *flaky
	mu    sync.Mutex
	texts map[string][]byte // in place of etcd
}

// flaky is a place that can refuse entries.
type flaky struct {
	backup.Place
	down    atomic.Bool
	noTails atomic.Bool // as in a store of 0.9.0
}

func (f *flaky) AddEntry(ctx context.Context, e wal.Entry, content []byte) error {
	if f.down.Load() || e.Kind == wal.Tail && f.noTails.Load() {
		return errors.New("the bucket is gone")
	}
	return f.Place.AddEntry(ctx, e, content)
}

// docker stands in for podman.
func docker(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "docker", slices.DeleteFunc(args, func(arg string) bool {
		return slices.Contains([]string{"--replace", "--cgroups=disabled", "--ulimit=host", "--time=0", "--ignore", "--name=postgres-restore"}, arg)
	})...)
}

type redirect string

func (to redirect) RoundTrip(r *http.Request) (*http.Response, error) {
	r.URL.Scheme, r.URL.Host = "http", string(to)
	return http.DefaultTransport.RoundTrip(r)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func buildImage(t *testing.T) string {
	wanted := postgreshost.Kind.Spec.Images(api.Deployment{Services: []api.Service{{Postgres: "wiki"}}})[0]
	return testimage.Build(t, images.Extra{Name: wanted.Name, Sources: wanted.Sources})
}

func newRig(t *testing.T) *rig { return newRigWith(t, backup.Dir(t.TempDir())) }

func newRigWith(t *testing.T, place backup.Place) *rig {
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	r := &rig{T: t, image: buildImage(t), place: &flaky{Place: place}, node: &node{dir: t.TempDir(), podman: docker, log: log}}
	one := postgresservers.Server{Secret: "secret", PostgresServer: api.PostgresServer{
		Name: fmt.Sprint("test", rand.Uint32()), ID: "abcd1234", Port: api.FirstPostgresPort, Version: postgres.Version, Archive: backup.Name(time.Now()),
		Copies: []api.PostgresCopy{{Number: 1, Node: "worker-1", State: api.CopyDown}},
	}}
	r.texts = map[string][]byte{postgresservers.Key.String(): must(json.Marshal(postgresservers.List{All: []postgresservers.Server{one}}))}
	web := httptest.NewServer(r.node)
	r.k.Controller = kind.Controller{
		Log: log, Look: r.state, Store: r.store, List: r.patroni, Nodes: redirect(web.Listener.Addr().String()),
		Backups:      func(*api.Deployment) backup.Place { return r.place },
		CreateSecret: func(context.Context, string) error { return nil },
		Secret:       func(context.Context, string) (string, error) { return "key", nil },
	}
	publish := func(ctx context.Context, key string, value any) error {
		return r.store(ctx, key, func([]byte) ([]byte, error) { return json.Marshal(value) })
	}
	var running sync.WaitGroup
	running.Go(func() {
		archiveAll(t.Context(), kind.Leader{Controller: r.k.Controller, Now: time.Now, Publish: publish})
	})
	running.Go(func() { r.node.keepRoom(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		web.Close()
		r.stop()
	})
	if err := errors.Join(os.MkdirAll(r.folder(), 0o700), os.Chown(r.folder(), postgres.UID, postgres.UID)); err != nil {
		t.Fatal(err)
	}
	program.Must(t, "docker", r.container("--rm", "--entrypoint=initdb", r.image, "--no-sync", "--data-checksums", postgres.DataDir(one.PostgresServer))...)
	r.start()
	return r
}

func (r *rig) store(_ context.Context, key string, change func([]byte) ([]byte, error)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	text, err := change(r.texts[key])
	if err == nil {
		r.texts[key] = text
	}
	return err
}

func (r *rig) state(context.Context) (kind.State, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := kind.State{
		Time: time.Now(), Values: kind.Values{}, Deployment: &api.Deployment{Images: api.ServiceImages{Others: r.image}},
		Nodes: kind.Nodes{{Identity: api.Identity{Name: "worker-1", Address: "127.0.0.1"}}},
	}
	err := errors.Join(key.Decode(s.Values, r.texts[key.String()]), postgresservers.Key.Decode(s.Values, r.texts[postgresservers.Key.String()]))
	err = errors.Join(err, kind.Backups.Decode(s.Values, r.texts[kind.Backups.String()]))
	s.Units = readyUnits(running(s)[0].PostgresServer)
	return s, err
}

// patroni reports the copy as the primary while start has last said so.
func (r *rig) patroni(context.Context, string) (map[string][]byte, error) {
	if _, leads := r.server().Primary(); !leads {
		return nil, nil
	}
	return ledBy("copy1"), nil
}

func (r *rig) server() api.PostgresServer {
	return running(must(r.state(r.Context())))[0].PostgresServer
}
func (r *rig) name() string   { return postgres.Container(r.server(), 1) }
func (r *rig) folder() string { return r.node.folder(r.server().Volume(1)) }
func (r *rig) stop()          { _, _ = program.Output("docker", "rm", "--force", r.name()) }

func (r *rig) container(args ...string) []string {
	return append([]string{"run", "--network=none", "--volume=" + r.folder() + ":" + postgres.Mount}, args...)
}

// start runs PostgreSQL on the server's present archive, with the archive_command of a real copy.
func (r *rig) start() {
	r.stop()
	s := r.server()
	_, command, _ := strings.Cut(postgres.Copy{Server: s}.Files()[0].Content, `archive_command: "`)
	command, _, _ = strings.Cut(command, `"`)
	program.Must(r, "docker", r.container("--detach", "--name="+r.name(), "--env=PGHOST=/tmp", fmt.Sprint("--env=PGPORT=", postgres.Port(s)), "--entrypoint=postgres",
		r.image, "-D", postgres.DataDir(s), "--unix_socket_directories=/tmp", "--archive_mode=on", "--archive_command="+command)...)
	poll.Until(r, "PostgreSQL runs", func() error { _, err := program.Output("docker", "exec", r.name(), "pg_isready"); return err })
	must(0, postgresservers.Key.Update(r.Context(), r.store, func(all *postgresservers.List) error {
		all.All[0].Copies[0].State = api.CopyPrimary
		return nil
	}))
}

func (r *rig) sql(statement string) string {
	r.Helper()
	return strings.TrimSpace(program.Must(r, "docker", "exec", r.name(), "psql", "-XAtq", "--command="+statement))
}

// flush returns the point that a backup would have now.
func (r *rig) flush() wal.Point {
	r.Helper()
	var d *backup.Draft
	poll.Until(r, "the archive has all commits", func() error {
		d = must(backup.NewDraft(r.place, backup.Name(time.Now())))
		must(0, kind.Backups.Change(r.Context(), r.store, func(b *api.BackupStatus) {
			b.Backup, d.Since = &api.BackupTask{Backup: d.Name}, b.FullSince
		}))
		if r.k.addPoints(r.Context(), d) != nil || len(d.Postgres) != 1 {
			return errors.New(d.Lacks())
		}
		return nil
	})
	return d.Postgres[0]
}

// wantRows restores a request, and checks the table.
func (r *rig) wantRows(req Restore, data io.Reader, want string) {
	r.Helper()
	req.Name, req.Replace = r.server().Name, r.server().Archive
	req.NoBackup = true // the rig has no leader that could close the server and save it
	if err := r.k.restore(r.Context(), req, "", data); err != nil {
		r.Fatal(err)
	}
	r.start()
	if got := r.sql("SELECT string_agg(word, ' ' ORDER BY word) FROM words"); got != want || r.server().Archive <= req.Replace {
		r.Fatalf("archive %s has %q, want a new one with %q", r.server().Archive, got, want)
	}
}

func at(p wal.Point, t time.Time) Restore {
	return Restore{From: wal.Point{Archive: p.Archive, Time: t}}
}

func TestRealServer(t *testing.T) {
	size.Long(t, "it builds the image, and restores five times")
	t.Parallel()
	r := newRig(t)
	r.sql("CREATE ROLE " + postgres.Replicator)
	r.sql("CREATE TABLE words AS SELECT 'a' AS word")
	r.sql("CREATE TABLE noise AS SELECT gen_random_uuid() FROM generate_series(1, 500000)") // more than one piece
	r.flush()
	r.sql("INSERT INTO words VALUES ('b')")
	beforeFailover := time.Now()

	t.Log("a failover starts a new timeline")
	r.sql("INSERT INTO words VALUES ('c')")
	r.flush()
	must(0, os.WriteFile(filepath.Join(r.folder(), r.server().Archive, "data", "standby.signal"), nil, 0o644))
	program.Must(t, "docker", "stop", "--signal=SIGINT", r.name())
	r.start()
	r.sql("SELECT pg_promote()")
	r.sql("INSERT INTO words VALUES ('d')")
	beforeDrop := time.Now()
	r.sql("DROP TABLE words")
	r.sql("CREATE TABLE words AS SELECT 'z' AS word")
	afterAll := time.Now()
	r.sql("SELECT pg_create_restore_point('no commit')")
	r.sql("SELECT pg_switch_wal()")
	var end wal.Point
	poll.Until(t, "the archive has the last segment", func() error {
		if end, _ = PointAt(wal.Ranges(must(r.place.Entries(t.Context(), ""))), time.Time{}); end.Time.Before(afterAll) {
			return fmt.Errorf("it ends at %s", end.Time)
		}
		return nil
	})

	t.Log("refused requests change nothing")
	live, foreign := r.server(), end
	foreign.KeyID = "0123abcd"
	for want, req := range map[string]Restore{
		"never replaces data": {Name: live.Name, From: end},
		"do not contain":      {Name: live.Name, Replace: live.Archive, From: at(end, end.Time.Add(time.Hour)).From},
		"with the key":        {Name: live.Name, Replace: live.Archive, From: foreign, Key: "another"},
	} {
		if err := r.k.restore(t.Context(), req, "", nil); err == nil || !strings.Contains(err.Error(), want) || r.server().Archive != live.Archive {
			t.Errorf("got %v and archive %s, want %q", err, r.server().Archive, want)
		}
	}

	t.Log("a log that ends too early is not taken for complete")
	codec := must(NewCodec("key"))
	contents, write, err := codec.Open(t.Context(), r.place, end)
	var data bytes.Buffer
	must(0, errors.Join(err, write(&data)))
	contents.Last.Number++
	err = r.k.restore(t.Context(), Restore{Name: live.Name, Replace: live.Archive, From: end, Contents: &contents}, "", &data)
	if err == nil || !strings.Contains(err.Error(), "cannot be read after") || r.server().Archive != live.Archive {
		t.Errorf("got %v and archive %s", err, r.server().Archive)
	}

	t.Log("files from other processors are refused")
	if contents.Server.Architecture != runtime.GOARCH {
		t.Errorf("the archive is for %q", contents.Server.Architecture)
	}
	contents.Server.Architecture = "s390x"
	err = r.k.restore(t.Context(), Restore{Name: live.Name, Replace: live.Archive, From: end, Contents: &contents}, "", &data)
	if err == nil || !strings.Contains(err.Error(), "are for s390x") {
		t.Errorf("got %v", err)
	}

	r.wantRows(at(end, afterAll), nil, "z")
	r.wantRows(at(end, beforeDrop), nil, "a b c d")
	r.wantRows(at(end, beforeFailover), nil, "a b")

	t.Log("the outbox drops what it cannot keep, and a new base backup follows")
	r.flush()
	r.place.down.Store(true)
	r.sql("INSERT INTO words VALUES ('lost segment')")
	r.sql("SELECT pg_switch_wal()")
	volume := must(r.node.open(live.Volume(1)))
	defer volume.Close()
	poll.Until(t, "the segment is dropped", func() error {
		if dropped, err := volume.Outbox(r.server().Archive).Sweep(0); dropped == 0 {
			return fmt.Errorf("none was dropped: %v", err)
		}
		return nil
	})
	r.sql("INSERT INTO words VALUES ('m')")
	r.sql("SELECT pg_switch_wal()")
	poll.Until(t, "the status warns", func() error {
		if got := fmt.Sprint(conditions(must(r.state(t.Context())))); !strings.Contains(got, "the bucket is gone") {
			return errors.New(got)
		}
		return nil
	})
	r.place.down.Store(false)
	r.wantRows(Restore{From: r.flush()}, nil, "a b lost segment m")

	t.Log("a base backup on the user's machine needs no log")
	r.flush()
	saved := backup.Dir(t.TempDir())
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) { must(0, r.k.getBase(w, req)) }))
	defer web.Close()
	answer := must(http.Get(web.URL + "?name=" + live.Name))
	defer answer.Body.Close()
	point := must(codec.SaveBase(t.Context(), saved, answer.Body))
	r.sql("DELETE FROM words")
	contents, write, err = codec.Open(t.Context(), saved, point)
	data.Reset()
	must(0, errors.Join(err, write(&data)))
	r.wantRows(Restore{From: point, Contents: &contents}, &data, "a b lost segment m")

	t.Log("entries are encrypted, and damage is found")
	file := filepath.Join(string(saved), backup.LogDir, must(saved.Entries(t.Context(), ""))[1].Name())
	content := must(os.ReadFile(file))
	if bytes.Contains(content, []byte("archive.info")) {
		t.Error("an entry shows its content")
	}
	content[len(content)/2]++
	must(0, os.WriteFile(file, content, 0o600))
	if err := write(io.Discard); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("a damaged entry gives %v", err)
	}
}

func TestNoBackupBuildsOnADamagedFile(t *testing.T) {
	size.Long(t, "it takes four base backups in each place")
	t.Parallel()
	t.Run("directory", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		testDamages(newRigWith(t, backup.Dir(dir)), func(name string, damage s3storetest.Damage) {
			file := filepath.Join(dir, name)
			if content := damage.Apply(must(os.ReadFile(file))); content == nil {
				must(0, os.Remove(file))
			} else {
				must(0, os.WriteFile(file, content, 0o600))
			}
		})
	})
	t.Run("bucket", func(t *testing.T) {
		t.Parallel()
		bucket := s3storetest.New(t)
		testDamages(newRigWith(t, bucket), bucket.Damage)
	})
}

// testDamages deletes a piece of the base backup, cuts a segment short, and flips a byte in a piece.
func testDamages(r *rig, apply func(name string, damage s3storetest.Damage)) {
	r.sql("CREATE ROLE " + postgres.Replicator)
	r.sql("CREATE TABLE words AS SELECT 'a' AS word")
	r.flush()
	scrub := func() error {
		s := backup.Scrub{From: r.place, Cipher: must(backup.NewLogCipher("key")), Rate: 1 << 40}
		return s.Run(r.Context(), backup.Info{Postgres: []wal.Point{r.flush()}})
	}

	for n, damage := range s3storetest.Damages {
		plan := must(backup.PlanRestore(r.Context(), r.place, r.flush()))
		victims := []wal.Entry{plan.Pieces[0], plan.Last}
		apply(backup.LogDir+"/"+victims[n%2].Name(), damage)
		r.sql(fmt.Sprintf("INSERT INTO words VALUES ('%c')", 'b'+n))

		// Unless the size is right, the next backup has already replaced the file.
		if err := scrub(); damage.KeepsSize != errors.Is(err, backup.ErrDamaged) || !damage.KeepsSize && err != nil {
			r.Fatalf("after %s, the verification gives %v", damage.Name, err)
		}
	}

	must(0, kind.Backups.Change(r.Context(), r.store, func(b *api.BackupStatus) { b.FullSince = time.Now() }))
	r.wantRows(Restore{From: r.flush()}, nil, "a b c d")
}

// TestRestoreBeforeDropDatabase covers the changes that take effect without their commit.
func TestRestoreBeforeDropDatabase(t *testing.T) {
	size.Long(t, "it builds the image, and restores three times")
	t.Parallel()
	r := newRig(t)
	in := func(database, statement string) string {
		return strings.TrimSpace(program.Must(t, "docker", "exec", r.name(), "psql", "-XAtq", "-c", statement, database))
	}
	r.sql("CREATE ROLE " + postgres.Replicator)
	r.sql("CREATE TABLE words AS SELECT 'a' AS word; CREATE SEQUENCE ids START 100")
	for _, name := range []string{"idle", "busy"} {
		r.sql("CREATE DATABASE " + name)
		in(name, "CREATE TABLE x AS SELECT 1")
	}
	r.flush()
	beforeDrop := time.Now()
	r.sql("DROP DATABASE idle WITH (FORCE)")
	r.sql("INSERT INTO words VALUES ('b')")
	beforeReset := time.Now()
	r.sql("SELECT setval('ids', 1)")

	// A drop marks its database as invalid, and then waits for a checkpoint.
	checkpointer := r.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
	awaitLimit := func(want string) {
		poll.Until(t, "the drop proceeds", func() error {
			if got := r.sql("SELECT datconnlimit FROM pg_database WHERE datname = 'busy'"); got != want {
				return fmt.Errorf("the limit is %q", got)
			}
			return nil
		})
	}
	program.Must(t, "docker", "exec", r.name(), "sh", "-c", "kill -STOP "+checkpointer)
	program.Must(t, "docker", "exec", "--detach", r.name(), "dropdb", "busy")
	awaitLimit("-2")
	r.sql("INSERT INTO words VALUES ('c')")
	duringDrop := time.Now()
	program.Must(t, "docker", "exec", r.name(), "sh", "-c", "kill -CONT "+checkpointer)
	awaitLimit("")
	end := r.flush()

	for _, c := range []struct {
		to                           time.Time
		words, database, query, want string
	}{
		{beforeDrop, "a", "idle", "TABLE x", "1"},
		{beforeReset, "a b", "postgres", "SELECT nextval('ids')", "100"},
		{duringDrop, "a b c", "busy", "TABLE x", "1"},
	} {
		r.wantRows(at(end, c.to), nil, c.words)
		if got := in(c.database, c.query); got != c.want {
			t.Errorf("%s in %s gives %q, want %q", c.query, c.database, got, c.want)
		}
	}
}
