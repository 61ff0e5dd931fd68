package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/program"
)

// store is paused for its backups, and db has a command.
const backedUpFile = `services:
  store: {build: web, ports: ['80:8080'], volumes: ['data:/data', 'unused:/unused']}
  db:
    image: %[1]s
    entrypoint: [sleep, infinity]
    user: root
    stop_signal: SIGKILL
    healthcheck: {test: [CMD, 'true'], interval: 1h}
    volumes: ['dumps:/dumps']
    labels: {devctl.backup.command: '[ ! -e /dumps/hang ] || sleep 4711; [ ! -e /dumps/broken ] || cat /missing | cat; echo dumped >/dumps/dump'}
  tidy:
    image: %[1]s
    entrypoint: [sh, -c, '[ ! -e /data/hang ] || sleep 4712; echo tidied >/data/tidied']
    stop_signal: SIGKILL
    user: root
    volumes: ['data:/data']
    x-devctl: {schedule: '0 0 1 1 *'}
volumes: {data: {}, dumps: {}, unused: {}}
`

// TestVolumeBackups backs up and restores volumes with restic, on a stack without Redis.
func TestVolumeBackups(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2erestic", "198.18.173.0/24")
	s.small(t)
	s.must(t, "up", "--yes")
	s.step(t, "a stack without volumes imports one", func(t *testing.T, s *stack) {
		s.write(t, "empty.tar", strings.Repeat("\x00", 1024))
		s.must(t, "volume", "import", "early", "empty.tar")
		s.must(t, "volume", "export", "early", "early.tar")
		s.must(t, "volume", "delete", "early", "--yes", "--no-backup")
		s.must(t, "exec", "node/worker-1", "--", "sh", "-ec", "cd /var/lib/devctl-volumes; test ! -e early; test ! -e .backups/early")
	})
	key := onlyFile(t, filepath.Join(s.home, "backup-keys", s.name))
	s.serve(t, fmt.Sprintf(backedUpFile, program.Shell(t, "bash")))
	s.must(t, "deploy", "--yes")
	note := "http://" + s.endpoint() + "/note"
	worker := "worker-1"
	onNode := func(t *testing.T, script string) string {
		t.Helper()
		return s.must(t, "exec", "node/"+worker, "--", "sh", "-ec", "cd /var/lib/devctl-volumes; "+script).stdout
	}
	fails := func(t *testing.T, want string, args ...string) {
		t.Helper()
		if r := s.run(t, args...); r.code == 0 || !strings.Contains(r.stderr, want) {
			t.Fatalf("%v: got %+v, want an error with %q", args, r, want)
		}
	}
	const describe = "sha256sum data/_data/deep/big; stat -c '%u:%g %a' data/_data data/_data/deep/big; " +
		"stat -c %s data/_data/holes; test $(du -sm data/_data | cut -f1) -lt 20"
	onNode(t, "truncate -s 100M data/_data/holes")
	want := onNode(t, "mkdir data/_data/deep; head -c 4M /dev/urandom >data/_data/deep/big; printf first >data/_data/note; chown -R 70:71 data/_data; chmod 750 data/_data; "+describe)
	var all []struct {
		Name, Where string
		Size        int
		Volumes     []struct{ Name string }
	}
	list := func(t *testing.T) {
		t.Helper()
		if err := json.Unmarshal([]byte(s.must(t, "backup", "list", "-o", "json").stdout), &all); err != nil {
			t.Fatal(err)
		}
	}
	s.step(t, "the second backup only has the changes", func(t *testing.T, s *stack) {
		s.must(t, "backup", "create")
		onNode(t, "printf second >data/_data/note")
		s.must(t, "backup", "create")
		if list(t); len(all) != 2 || len(all[0].Volumes) != 2 || all[0].Size > 1<<20 || all[1].Size < 4<<20 {
			t.Fatalf("the backups are %+v", all)
		}
		waitForPage(t, note, "second")
	})
	s.step(t, "one deleted file comes back alone", func(t *testing.T, s *stack) {
		const files = "cd data/_data; find deep -type f -printf '%p %U:%G %m %s\\n' | LC_ALL=C sort; cat note"
		onNode(t, "cd data/_data; printf 1 >'deep/[a]*.pdf'; printf 22 >deep/a1.pdf; chown 70:71 deep/*; chmod 640 deep/*.pdf")
		s.must(t, "backup", "create")
		onNode(t, "cd data/_data; rm deep/*.pdf; printf 333 >deep/newer; chmod 600 deep/newer; printf later >note")

		listed := s.must(t, "backup", "files", "--volume", "data", "--path", "deep").stdout
		if !regexp.MustCompile(`-rw-r----- +70:71 .* deep/\[a]\*\.pdf`).MatchString(listed) || strings.Contains(listed, "note") {
			t.Errorf("it lists:\n%s", listed)
		}
		restore := []string{"backup", "restore", "--latest", "--volume", "data", "--yes", "--path"}
		fails(t, "the backup has no such file", append(restore, "deep/newer")...)
		app := onNode(t, "pgrep -x app")
		s.must(t, append(restore, "deep/[a]*.pdf")...)
		const merged = "deep/[a]*.pdf 70:71 640 1\ndeep/big 70:71 644 4194304\ndeep/newer 0:0 600 3\nlater"
		if got := onNode(t, "pgrep -x app; "+files); got != app+merged {
			t.Errorf("got %q, want %q", got, app+merged)
		}

		old := regexp.MustCompile(`data\.replaced-[\d-]+`).FindString(s.must(t, append(restore, ".")...).stderr)
		waitForPage(t, note, "second")
		if got := onNode(t, "cat data/_data/deep/newer data/_data/deep/a1.pdf; find "+old+" -type f -exec cat {} +"); got != "33322later" {
			t.Errorf("the newer, the deleted and the replaced file have %q", got)
		}
		s.must(t, "volume", "rm", old, "--yes")
	})
	s.step(t, "a restore keeps the replaced data", func(t *testing.T, s *stack) {
		onNode(t, "printf third >data/_data/note; rm -r data/_data/deep")
		old := regexp.MustCompile(`data\.replaced-[\d-]+`).FindString(s.must(t, "backup", "restore", all[1].Name, "--volume", "data", "--yes").stderr)
		waitForPage(t, note, "first")
		if got := onNode(t, describe+"; cat "+old+"/_data/note"); got != want+"third" {
			t.Errorf("got %q, want %q", got, want+"third")
		}
		s.must(t, "volume", "rm", old, "--yes")
		onNode(t, "test ! -e "+old)
	})
	s.step(t, "a damaged copy replaces nothing", func(t *testing.T, s *stack) {
		onNode(t, "printf saved >data/_data/note; touch dumps/_data/broken")
		fails(t, "lacks the volume dumps", "backup", "save")
		s.prints(t, "/missing: No such file", "logs", "db")
		onNode(t, "printf newer >data/_data/note")
		list(t)
		file := all[0].Where + "/" + all[0].Name + "/shard-1.rdb"
		whole, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(file, 1<<20); err != nil {
			t.Fatal(err)
		}
		fails(t, "no volume was changed", "backup", "restore", "--latest", "--yes")
		waitForPage(t, note, "newer")
		if err := os.WriteFile(file, whole, 0o600); err != nil {
			t.Fatal(err)
		}
		fails(t, "lacks the volume dumps", "backup", "restore", "--latest", "--yes") // it restores the rest
		waitForPage(t, note, "saved")
	})
	s.step(t, "another stack's backup fills a volume", func(t *testing.T, s *stack) {
		const other = "e2eother" // it gets the saved backup of the last step, and is never up
		s.write(t, "stacks/Pulumi."+other+".yaml", "config:\n  devctl:provider: local\n")
		keys := filepath.Join(s.home, "backup-keys")
		moved := os.Rename(all[0].Where, strings.ReplaceAll(all[0].Where, s.name, other))
		if err := errors.Join(moved, os.CopyFS(filepath.Join(keys, other), os.DirFS(filepath.Dir(key)))); err != nil {
			t.Fatal(err)
		}

		onNode(t, "printf staging >data/_data/note")
		s.must(t, "backup", "restore", "--from-stack", other, "--volume", "data", "--yes")
		waitForPage(t, note, "saved")
		if err := os.RemoveAll(filepath.Join(keys, other)); err != nil {
			t.Fatal(err)
		}
	})
	// inPause changes a file until the next backup prepares its pause, and runs a command during that pause. The holes
	// of a new file keep restic busy meanwhile.
	inPause := func(t *testing.T, command string) {
		t.Helper()
		onNode(t, `systemd-run --quiet --same-dir sh -c '
			until [ -p .backups/data/stored/gate ]; do touch data/_data/note; sleep 0.05; done
			truncate -s 1G data/_data/slow
			until pgrep -r T -x app; do sleep 0.05; done
			`+command+`'`)
	}
	s.step(t, "a killed backup ends its pause", func(t *testing.T, s *stack) {
		inPause(t, "systemctl kill --signal=KILL --kill-who=main volume-backups")
		fails(t, "volume data", "backup", "create")
		waitForPage(t, note, "saved")
		s.prints(t, "paused for a backup", "logs", "store")
		onNode(t, "rm data/_data/slow")
	})
	s.step(t, "a new stack restores them with the key", func(t *testing.T, s *stack) {
		s.must(t, "destroy", "--yes", "--no-backup")
		s.must(t, "up", "--yes")
		if err := os.Rename(key, key+".away"); err != nil {
			t.Fatal(err)
		}
		fails(t, key, "backup", "restore", "--latest", "--yes")
		if err := os.Rename(key+".away", key); err != nil {
			t.Fatal(err)
		}
		s.must(t, "backup", "restore", "--latest", "--yes")
		s.must(t, "exec", "db", "--", "true")
		waitForPage(t, note, "second")
		if got := onNode(t, describe+"; cat dumps/_data/dump"); got != want+"dumped\n" {
			t.Errorf("got %q, want %q and the dump", got, want)
		}
	})
	s.step(t, "an archive replaces a volume that is in use", func(t *testing.T, s *stack) {
		s.must(t, "volume", "export", "data", "data.tar")
		onNode(t, "printf later >data/_data/note")
		s.write(t, "empty.tar", strings.Repeat("\x00", 1024))
		fails(t, "the archive has no files", "volume", "import", "data", "empty.tar", "--replace")
		said := s.must(t, "volume", "import", "data", "data.tar", "--replace").stderr
		waitForPage(t, note, "second")
		old := regexp.MustCompile(`data\.replaced-[\d-]+`).FindString(said)
		if got := onNode(t, describe+"; cat "+old+"/_data/note"); got != want+"later" {
			t.Errorf("got %q, want %q", got, want+"later")
		}
	})
	s.step(t, "a task and a restart wait for the pause", func(t *testing.T, s *stack) {
		// A stopped restic keeps the pause open, until the task's unit is assigned.
		inPause(t, "pkill -STOP -x restic")
		backedUp, tidied := make(chan result, 1), make(chan result, 1)
		go func() { backedUp <- s.run(t, "backup", "create") }()
		onNode(t, "timeout 60 sh -c 'until pgrep -r T -x restic; do sleep 0.1; done'")
		go func() { tidied <- s.run(t, "run", "tidy") }()
		s.waitStatus(t, "the task's run", func(st api.Status) error {
			if !slices.ContainsFunc(st.Services, func(one api.ServiceStatus) bool { return one.Running != nil }) {
				return errors.New("no task runs")
			}
			return nil
		})
		onNode(t, `systemctl show --property=After 'app-store-*' | grep -q run-
			! timeout 3 sh -c 'until [ -e data/_data/tidied ]; do sleep 0.1; done' || exit 1
			pkill -CONT -x restic`)
		if backup, task := <-backedUp, <-tidied; backup.code != 0 || task.code != 0 {
			t.Fatalf("the backup gives %+v, and the task %+v", backup, task)
		}
		onNode(t, "rm data/_data/tidied data/_data/slow")
		s.prints(t, "the pause for a backup took", "logs", "store")
		s.must(t, "backup", "create") // the next steps restore the latest one
	})
	s.step(t, "a command that hangs is named, blocks no restore, and is cancelled", func(t *testing.T, s *stack) {
		onNode(t, "touch dumps/_data/hang")
		fails(t, "devctl.backup.command of db", "backup", "create", "--timeout", "15s")
		if said := s.run(t, "status").stdout; !strings.Contains(said, "devctl.backup.command of db") {
			t.Errorf("the status is %s", said)
		}
		s.must(t, "backup", "restore", "--latest", "--volume", "data", "--yes")
		s.must(t, "backup", "cancel")
		onNode(t, "rm dumps/_data/hang; timeout 30 sh -c 'while pgrep -f \"^sleep 4711\"; do sleep 0.1; done'")
		waitForPage(t, note, "second")
	})
	s.step(t, "damage in the store leads to a full backup", func(t *testing.T, s *stack) {
		// damage changes the largest file of the latest backup, which is that of the volume data.
		damage := func(command string) {
			t.Helper()
			if list(t); all[0].Size < 4<<20 {
				t.Fatalf("the latest backup is not a full one: %+v", all[0])
			}
			script := fmt.Sprintf("cd /store/%s; file=$(ls -S | head -1); %s", all[0].Name, command)
			program.Must(t, "docker", "run", "--rm", "--network=none", "--user=0", "--volume=devctl-e2erestic-backups:/store",
				"--entrypoint=sh", program.Shell(t, "dd", "head", "truncate"), "-ec", script)
		}
		s.must(t, "backup", "create", "--full")
		for _, command := range []string{"rm $file", "truncate -s 1M $file"} {
			damage(command)
			s.must(t, "backup", "create")
		}

		damage("printf flipped | dd of=$file bs=1 seek=100000 conv=notrunc")
		fails(t, "is damaged", "backup", "verify")
		s.waitStatus(t, "a full backup", func(st api.Status) error {
			if st.Backups.Damage != "" {
				return errors.New(st.Backups.Damage)
			}
			return nil
		})
		s.must(t, "backup", "verify")
		s.prints(t, "damaged", "backup", "list")
		s.must(t, "backup", "restore", "--latest", "--yes")
		waitForPage(t, note, "second")
	})
	s.step(t, "a stopped service has no new dump", func(t *testing.T, s *stack) {
		s.must(t, "service", "stop", "db")
		if said := s.must(t, "backup", "create").stderr; !strings.Contains(said, "files of db without a new dump") {
			t.Errorf("it says %s", said)
		}
		s.must(t, "service", "start", "db")
	})
	s.step(t, "a stopped task ends its run, and starts no other", func(t *testing.T, s *stack) {
		onNode(t, "touch data/_data/hang")
		ended := make(chan result, 1)
		go func() { ended <- s.run(t, "run", "tidy") }()
		onNode(t, "timeout 60 sh -c 'until pgrep -f \"^sleep 4712\"; do sleep 0.1; done'")
		s.must(t, "service", "stop", "tidy")
		onNode(t, `rm data/_data/hang; ! pgrep -f "^sleep 4712"`)
		if run := <-ended; run.code == 0 {
			t.Errorf("the stopped run gives %+v", run)
		}

		s.must(t, "deploy", "--yes")
		if said := s.must(t, "status").stdout; !regexp.MustCompile(`tidy +stopped`).MatchString(said) {
			t.Errorf("the status is %s", said)
		}
		fails(t, "task tidy is stopped", "run", "tidy")
		s.must(t, "service", "start", "tidy")
		s.must(t, "run", "tidy")
	})
	s.step(t, "a volume moves to another node", func(t *testing.T, s *stack) {
		fails(t, "worker-2 is not a worker", "volume", "move", "data", "worker-2", "--yes")
		s.editSpec(t, "min: 1", "min: 2")
		s.editSpec(t, "max: 1", "max: 2")
		s.must(t, "up", "--yes")
		worker = "worker-2"
		onNode(t, "mkdir -p unused/_data/other")
		fails(t, "still has files of an earlier volume", "volume", "move", "data", "worker-2", "--yes")
		waitForPage(t, note, "second")
		onNode(t, "podman volume create unused; podman volume rm unused")
		s.must(t, "volume", "move", "data", "worker-2", "--yes")
		waitForPage(t, note, "second")
		if got := onNode(t, describe); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		worker = "worker-1"
		onNode(t, "test ! -e data; test ! -e unused")
	})
	s.step(t, "the schedule backs them up", func(t *testing.T, s *stack) {
		begun := time.Now()
		s.editSpec(t, "every: 6h", "every: 1m")
		s.must(t, "up", "--yes")
		s.waitStatus(t, "a backup with both volumes", func(st api.Status) error {
			if last := st.Backups.Last; last == nil || last.Volumes != 2 || last.Time.Before(begun) {
				return fmt.Errorf("the status is %+v", st.Backups)
			}
			return nil
		})
	})
}
