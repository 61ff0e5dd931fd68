package pgbackrest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup/wal"
	"devctl/internal/postgres"
)

// The folders of a restore, in the volume.
const (
	restoring    = "restoring"
	restoredRepo = restoring + "/" + repository
	restoredData = restoring + "/data"
)

// Replay says how far a restore follows the log.
type Replay struct {
	// To is the time after which no commit is restored. If it is zero, all are.
	To time.Time `json:"to,omitzero"`
	// Base and Last are the last segments of the base backup, and of the log.
	Base wal.Segment `json:"base"`
	Last wal.Segment `json:"last"`
}

// Receive starts a restore. unpack fills its repository.
func (v Volume) Receive(unpack func(*os.Root) error) error {
	if err := errors.Join(v.RemoveRestore(), v.MkdirAll(restoredRepo, 0o700)); err != nil {
		return err
	}
	into, err := v.OpenRoot(restoredRepo)
	if err != nil {
		return err
	}
	defer into.Close()
	if err := unpack(into); err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	return v.hand(restoring)
}

// RemoveRestore removes what an unfinished restore has left.
func (v Volume) RemoveRestore() error { return v.RemoveAll(restoring) }

// Restore turns the received files into the data of a primary that has stopped, and runs one line of SQL in it. Only then does
// the data get its place in the folder of a new archive. run needs no network.
func (v Volume) Restore(ctx context.Context, run Runner, r Replay, sql, archive string) error {
	if _, err := run(ctx, restoreCommand("restore", "--type=none")...); err != nil {
		return err
	}
	// Patroni would use the settings that it has saved there, instead of the present ones.
	err := errors.Join(v.RemoveAll(restoredData+"/patroni.dynamic.json"), v.RemoveAll(restoredRepo+"/"+backups),
		v.WriteFile(restoredData+"/recovery.signal", nil, 0o644), v.WriteFile(restoring+"/restore.sql", []byte(sql+"\n"), 0o600), v.hand(restoring))
	if err != nil {
		return err
	}
	if err := v.replay(ctx, run, r); err != nil {
		return err
	}
	data := inVolume(postgres.DataDir(api.PostgresServer{Archive: archive}))
	if err := errors.Join(v.Mkdir(archive, 0o700), v.hand(archive)); err != nil {
		return err
	}
	if err := v.Rename(restoredData, data); err != nil {
		return err
	}
	_, err = run(ctx, "sync", "--file-system", postgres.Mount)
	return err
}

func restoreCommand(args ...string) []string {
	return append([]string{
		"pgbackrest", "--no-config", "--stanza=" + stanza, "--log-level-file=off", "--no-log-timestamp",
		"--repo1-path=" + path.Join(postgres.Mount, restoredRepo), "--pg1-path=" + path.Join(postgres.Mount, restoredData),
	}, args...)
}

// noLaterCommit is how PostgreSQL ends if the log has no commit after the target. Only this text tells it from other failures.
const noLaterCommit = "recovery ended before configured recovery target was reached"

// replayScript runs PostgreSQL until it has left its recovery, and then the SQL. It gets the folder and the settings.
const replayScript = `cd "$1" && shift || exit
postgres -D data "$@" &
until grep -qs '^ready' data/postmaster.pid; do kill -0 $! 2>/dev/null || exit; sleep 0.2; done
kill -INT $! && wait $! && exec postgres --single -D data "$@" -c exit_on_error=on postgres <restore.sql >/dev/null`

func (v Volume) replay(ctx context.Context, run Runner, r Replay) error {
	timeline := "current"
	if r.Last.Timeline != r.Base.Timeline {
		timeline = strconv.Itoa(int(r.Last.Timeline))
	}
	// The server's own settings name files and replicas that are not here.
	command := []string{
		"sh", "-c", replayScript, "sh", path.Join(postgres.Mount, restoring), "--config_file=/dev/null", "--listen_addresses=", "--unix_socket_directories=/tmp",
		"--hot_standby=off", "--shared_buffers=32MB", "--lc_messages=C", "--log_min_messages=fatal", "--log_line_prefix=",
		"--log_min_error_statement=panic", "--recovery_target_action=promote", "--recovery_target_timeline=" + timeline,
		"--restore_command=" + strings.Join(restoreCommand("archive-get", "%f", "%p"), " "),
	}
	if !r.To.IsZero() {
		_, err := run(ctx, append(command, "--recovery_target_time="+r.To.UTC().Format("2006-01-02 15:04:05.000000+00"))...)
		if err == nil || !strings.Contains(err.Error(), noLaterCommit) {
			return err
		}
	}
	if _, err := run(ctx, command...); err != nil {
		return err
	}
	return v.checkEnd(r.Last)
}

// checkEnd fails unless the replay has reached a segment. Without a target, PostgreSQL takes any segment that it cannot read for the end.
func (v Volume) checkEnd(last wal.Segment) error {
	histories, _ := fs.Glob(v.FS(), restoredData+"/pg_wal/*.history") // the pattern is valid
	if len(histories) == 0 {
		return errors.New("PostgreSQL has not started a new timeline")
	}
	text, err := v.ReadFile(slices.Max(histories))
	if err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	var parent, high, low uint64
	if _, err := fmt.Sscanf(lines[len(lines)-1], "%d %X/%X", &parent, &high, &low); err != nil {
		return fmt.Errorf("read where the replay has ended: %w", err)
	}
	if high<<32+low <= last.Start() {
		return fmt.Errorf("the log cannot be read after position %X/%X, which is before segment %s", high, low, last)
	}
	return nil
}
