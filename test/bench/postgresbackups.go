package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/postgres"
)

// These bound the times of devctl, as multiples of pgBackRest's.
const (
	maxBackup  = 1.5
	maxRestore = 2
)

// archiveTime limits the wait for the archive after a server was filled or restored.
const archiveTime = 15 * time.Minute

// fillRows adds a number of MB, which compress to about half.
const fillRows = `CREATE TABLE IF NOT EXISTS noise (a text);
INSERT INTO noise SELECT (SELECT string_agg(md5(n || '.' || i), '') FROM generate_series(1, 30) i)
FROM generate_series(1, %d * 977) n; CHECKPOINT`

// The scripts of plain pgBackRest run in the primary's container, with their own repository. $0 is the server's data.
const (
	plainCommand = `plain() { pgbackrest --no-config --stanza=plain --repo1-path=/data/plain/repo --log-level-file=off "$@"; }
set -e; `
	plainBackup = `set -- --pg1-path="$0" --pg1-port="$PGPORT" --pg1-socket-path=/tmp
rm -rf /data/plain; mkdir /data/plain; plain stanza-create "$@"
plain backup "$@" --type=full --start-fast --no-archive-check --compress-type=zst --repo1-bundle`
	plainRestore = `plain restore --pg1-path=/data/plain/data`
)

// postgresBackups compares backups and restores of two sizes with plain pgBackRest.
func (b *bench) postgresBackups() (section, error) {
	s := section{
		title: "Backup and restore of PostgreSQL",
		text: "`devctl backup save` and `devctl backup restore` for a server without replicas, against pgBackRest with a repository on\n" +
			"the same disk. devctl also encrypts the data, moves it through a controller, and after a restore starts the server.\n" +
			"Memory is the highest resident size: of devctl in this command, and of any controller so far. Each row is one run.",
		head: []string{"", "data", "devctl", "pgBackRest", "ratio", "bound", "", "memory of devctl", "of a controller"},
	}
	err := b.withPostgres(func(database) error {
		filled := 0
		for _, size := range []int{200, 2000} {
			progress("filling PostgreSQL with %d MB", size)
			fill := fmt.Sprintf(fillRows, size-filled)
			if _, err := b.devctl("postgres", "connect", "--superuser", "bench", "-c", fill); err != nil {
				return err
			}
			filled = size
			for _, step := range []struct {
				name, plain, ours string
				most              float64
			}{
				{"backup", plainBackup, "backup save", maxBackup},
				{"restore", plainRestore, "backup restore --latest --postgres bench --yes", maxRestore},
			} {
				row, err := b.compareWithPlain(step.plain, strings.Fields(step.ours), step.most)
				if err != nil {
					return err
				}
				progress("%s of %d MB: %v", step.name, size, row)
				s.rows = append(s.rows, append([]string{step.name, fmt.Sprint(size, " MB")}, row...))
			}
		}
		return nil
	}, "--replicas=0")
	return s, err
}

func (b *bench) compareWithPlain(script string, args []string, most float64) ([]string, error) {
	// Otherwise the archive's own work would compete.
	begun := time.Now()
	if _, err := b.devctl("postgres", "connect", "--superuser", "bench", "-c", "SELECT pg_current_xact_id()",
		"-c", "SELECT pg_switch_wal()"); err != nil {
		return nil, err
	}
	var st api.Status
	err := b.within(archiveTime, "the archive has the last commit", func() bool {
		time.Sleep(2 * time.Second) // it needs the processors
		st, _ = b.status()          // without an answer, it has no archive
		latest, _ := st.BackupsOfPostgres("bench").Latest()
		return latest.Until.After(begun)
	})
	if err != nil {
		return nil, err
	}
	server := st.Postgres[0]
	only := server.Copies[0]
	plain, err := timed(func() error {
		_, err := b.command("docker", "exec", container(only.Node), "podman", "exec", postgres.Container(server, only.Number),
			"sh", "-c", plainCommand+script, postgres.DataDir(server))
		return err
	})()
	if err != nil {
		return nil, err
	}
	ours, memory, err := b.measureDevctl(args)
	if err != nil {
		return nil, err
	}
	var controller float64
	for _, node := range []string{"main-1", "main-2", "main-3"} {
		status, err := b.onNode(node, "cat /proc/$(systemctl show --property MainPID --value devctl-controller)/status")
		if err != nil {
			return nil, err
		}
		controller = max(controller, megabytes(status, "VmHWM:"))
	}
	ratio := float64(ours) / float64(plain)
	row := append([]string{seconds(ours), seconds(plain), fmt.Sprintf("%.2f", ratio)}, atMost(ratio, most)...)
	return append(row, fmt.Sprintf("%.0f MB", memory), fmt.Sprintf("%.0f MB", controller)), nil
}

// measureDevctl returns the time of a command, and its highest resident size in MB.
func (b *bench) measureDevctl(args []string) (took time.Duration, memory float64, err error) {
	binary, err := filepath.Abs("bin/devctl")
	if err != nil {
		return 0, 0, err
	}
	cmd := exec.CommandContext(b.ctx, binary, append([]string{"--stack", stackName}, args...)...)
	cmd.Dir, cmd.Env = b.dir, append(os.Environ(), "DEVCTL_HOME="+b.home())
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	begun := time.Now()
	if err := cmd.Start(); err != nil {
		return 0, 0, err
	}
	memory = peakMemory(cmd.Process.Pid)
	if err := cmd.Wait(); err != nil {
		return 0, 0, fmt.Errorf("devctl %v: %w\n%s", args, err, &out)
	}
	return time.Since(begun), memory, nil
}

// peakMemory follows a child until it ends, and returns its highest resident size in MB. The figure that wait returns
// would start at the size of this process.
func peakMemory(pid int) (peak float64) {
	const field = "VmHWM:"
	for range time.Tick(20 * time.Millisecond) {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err != nil || !strings.Contains(string(status), field) {
			break
		}
		peak = megabytes(string(status), field)
	}
	return peak
}
