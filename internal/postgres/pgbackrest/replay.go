package pgbackrest

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/internal/backup/wal"
	"devctl/internal/postgres"
)

// The folders of a Replay, as its programs see them.
const (
	workDir = postgres.Mount + "/" + restoring
	RepoDir = postgres.Mount + "/" + restoredRepo
	DataDir = postgres.Mount + "/" + restoredData
)

// Replay says how far a restore follows the log.
type Replay struct {
	// To is the time after which nothing is restored. If it is zero, the whole log is.
	To time.Time `json:"to,omitzero"`
	// Base and Last are the last segments of the base backup, and of the log. Last ends after To, and so may the one
	// before it, but no earlier one.
	Base wal.Segment `json:"base"`
	Last wal.Segment `json:"last"`
	// End is how many bytes of Last its tails have. It is 0 for a complete segment.
	End int `json:"end,omitempty"`
}

// maxProcesses limits how many files a restore unpacks at once, because the node also runs services.
const maxProcesses = 4

// Run turns the repository in RepoDir into the data of a primary that has stopped, in DataDir. A caller that keeps the
// data must sync its file system.
func (r Replay) Run(ctx context.Context, run Runner) error {
	processes := fmt.Sprint("--process-max=", min(runtime.NumCPU(), maxProcesses))
	if err := run.script(ctx, r.joinTails()+`exec "$@"`, restoreCommand("restore", "--type=none", processes)...); err != nil {
		return err
	}
	if r.To.IsZero() {
		histories, err := r.replay(ctx, run)
		if err != nil {
			return err
		}
		return r.checkEnd(histories)
	}
	end, err := r.findTarget(ctx, run)
	if err != nil {
		return err
	}
	if _, err := r.replay(ctx, run, end.settings()...); err != nil {
		return err
	}
	return end.cancelDrops(ctx, run)
}

func restoreCommand(args ...string) []string {
	return append([]string{
		"pgbackrest", "--no-config", "--stanza=" + stanza, "--log-level-file=off", "--no-log-timestamp",
		"--repo1-path=" + RepoDir, "--pg1-path=" + DataDir,
	}, args...)
}

// shell returns the command that runs a script in workDir, up to its first error.
func shell(script string, args ...string) []string {
	return append([]string{"sh", "-ec", "cd " + workDir + "\n" + script, "sh"}, args...)
}

func (run Runner) script(ctx context.Context, script string, args ...string) error {
	_, err := run(ctx, shell(script, args...)...)
	return err
}

// standalone replaces the server's own settings, which name files and replicas that are not here.
var standalone = []string{
	"--config_file=/dev/null", "--listen_addresses=", "--unix_socket_directories=/tmp", "--shared_buffers=32MB",
	"--lc_messages=C", "--log_min_messages=fatal", "--log_line_prefix=", "--log_min_error_statement=panic", "--fsync=off",
}

// singleUser runs the SQL from its input. It gets the settings.
const singleUser = `postgres --single -D data "$@" -c exit_on_error=on postgres >/dev/null`

// replayScript runs PostgreSQL until it has left its recovery, and prints the histories of the timelines. It gets the
// settings. Patroni would prefer those in patroni.dynamic.json to the present ones.
const replayScript = `rm -rf data/patroni.dynamic.json ` + repository + "/" + backups + `
touch data/recovery.signal
postgres -D data "$@" &
until grep -qs '^ready' data/postmaster.pid; do kill -0 $! 2>/dev/null; sleep 0.1; done
kill -INT $!
wait $!
cat data/pg_wal/*.history`

func (r Replay) replay(ctx context.Context, run Runner, target ...string) (histories string, _ error) {
	timeline := "current"
	if r.Last.Timeline != r.Base.Timeline {
		timeline = strconv.Itoa(int(r.Last.Timeline))
	}
	recovery := []string{
		"--hot_standby=off", "--recovery_target_action=promote", "--recovery_target_timeline=" + timeline,
		"--restore_command=" + archiveGet("%f", "%p"),
		"--recovery_prefetch=off", "--max_wal_size=64MB", "--checkpoint_completion_target=0", // so few segments are on the disk
	}
	return run(ctx, shell(replayScript, slices.Concat(standalone, recovery, target)...)...)
}

// checkEnd fails unless the replay has reached the last segment, and the end of its tails. Without a target, PostgreSQL takes any record that it
// cannot read for the end.
func (r Replay) checkEnd(histories string) error {
	lines := strings.Split(strings.TrimSpace(histories), "\n")
	var parent, high, low uint64
	if _, err := fmt.Sscanf(lines[len(lines)-1], "%d %X/%X", &parent, &high, &low); err != nil {
		return fmt.Errorf("read where the replay has ended: %w", err)
	}
	if high<<32+low < r.Last.Start()+uint64(max(r.End, 1)) {
		return fmt.Errorf("the log cannot be read after position %X/%X, but it ends in segment %s", high, low, r.Last)
	}
	return nil
}
