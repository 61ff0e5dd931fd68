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

// databaseSize is the size of one database with fillRows, in MB.
const databaseSize = 200

// fillRows adds 193 MB to the 7 MB of an empty database. They compress to about half. The rows repeat, but too far apart
// for the compression to notice.
const fillRows = `CREATE TABLE noise AS WITH part AS MATERIALIZED (
SELECT (SELECT string_agg(md5(n || '.' || i), '') FROM generate_series(1, 30) i) AS a FROM generate_series(1, 18856) n)
SELECT a FROM generate_series(1, 10) round, LATERAL (SELECT a FROM part WHERE round > 0 OFFSET 0) again`

// The scripts of plain pgBackRest run in the primary's container, with their own repository. $0 is the server's data.
const (
	plainCommand = `plain() { pgbackrest --no-config --stanza=plain --repo1-path=/data/plain/repo --log-level-file=off "$@"; }
set -e; `
	plainBackup = `set -- --pg1-path="$0" --pg1-port="$PGPORT" --pg1-socket-path=/tmp
rm -rf /data/plain; mkdir /data/plain; plain stanza-create "$@"
plain backup "$@" --type=full --start-fast --no-archive-check --compress-type=zst --repo1-bundle`
	plainRestore = `plain restore --pg1-path=/data/plain/data --process-max=$(($(nproc) < 4 ? $(nproc) : 4))`
)

// postgresBackups compares backups and restores of two sizes with plain pgBackRest.
func (b *bench) postgresBackups() (section, error) {
	s := section{
		title: "Backup and restore of PostgreSQL",
		text: "`devctl backup save` and `devctl backup restore` for a server without replicas, against pgBackRest with a repository on\n" +
			"the same disk. devctl also encrypts the data, moves it through a controller, and after a restore starts the server.\n" +
			"Each database has 200 MB. Both restore with one process per processor, up to four.\n" +
			"Memory is the highest resident size: of devctl in this command, and of any controller so far. Each row is one run.",
		head: []string{"", "data", "devctl", "pgBackRest", "ratio", "bound", "", "memory of devctl", "of a controller"},
	}
	err := b.withPostgres(func(database) error {
		filled := 0
		for _, size := range []int{200, 2000} {
			progress("filling PostgreSQL with %d MB", size)
			if err := b.fillPostgres(filled, size); err != nil {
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

// sql runs commands of psql as the superuser.
func (b *bench) sql(commands ...string) error {
	args := []string{"postgres", "connect", "--superuser", "bench", "--", "-v", "ON_ERROR_STOP=1"}
	for _, command := range commands {
		args = append(args, "-c", command)
	}
	_, err := b.devctl(args...)
	return err
}

// fillPostgres grows the server from one size in MB to another. Copies of a database's files need no log, which would
// take minutes to archive.
func (b *bench) fillPostgres(from, to int) error {
	if _, err := b.awaitArchive(); err != nil { // otherwise its first base backup would have the new data too
		return err
	}
	var commands []string
	for size := from; size < to; size += databaseSize {
		if size == 0 {
			commands = append(commands, "CREATE DATABASE noise", `\connect noise`, fillRows, "CHECKPOINT")
		} else {
			commands = append(commands, fmt.Sprintf("CREATE DATABASE noise%d TEMPLATE noise STRATEGY file_copy", size))
		}
	}
	return b.sql(commands...)
}

// awaitArchive returns the status once the archive has all commits.
func (b *bench) awaitArchive() (st api.Status, err error) {
	begun := time.Now()
	if err := b.sql("SELECT pg_current_xact_id()", "SELECT pg_switch_wal()"); err != nil {
		return st, err
	}
	err = b.within(archiveTime, "the archive has the last commit", func() bool {
		time.Sleep(2 * time.Second) // it needs the processors
		st, _ = b.status()          // without an answer, it has no archive
		latest, _ := st.BackupsOfPostgres("bench").Latest()
		return latest.Until.After(begun)
	})
	return st, err
}

func (b *bench) compareWithPlain(script string, args []string, most float64) ([]string, error) {
	st, err := b.awaitArchive() // otherwise the archive's own work would compete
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
