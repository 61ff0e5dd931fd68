package volumebackups

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/journal"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/units"
)

// restartTime is how long a backup command waits for its service, which may be in a deploy.
const restartTime = 30 * time.Second

// runCommands runs the commands of the users in their containers. Each service needs one that runs, or else the backup
// would have its old dump.
func (s services) runCommands(ctx context.Context, users []user, patience time.Duration) error {
	users = lists.Filter(users, user.hasCommand)
	var running map[string]string
	for end := time.Now().Add(patience); ; {
		var err error
		if running, err = s.running(ctx, users); err != nil {
			return err
		}
		down, found := lists.Find(users, func(u user) bool {
			return !slices.ContainsFunc(users, func(o user) bool { return o.Service == u.Service && running[o.Unit] != "" })
		})
		if !found {
			break
		}
		if time.Now().After(end) {
			return fmt.Errorf("the %s of %s cannot run, because the service is down: repair it, or `devctl service stop %[2]s` "+
				"lets backups save its files without a dump", api.LabelBackupCommand, down.Service)
		}
		if err := backoff.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}

	for _, u := range users {
		if running[u.Unit] == "" {
			continue
		}
		if err := u.runCommand(ctx, units.Podman); err != nil {
			return err
		}
	}
	return nil
}

func (u user) hasCommand() bool { return u.Command != "" }

func (u user) isPaused() bool { return u.Writes && !u.hasCommand() }

// onlyDumps reports whether the job has commands, and no instance to pause.
func (j Job) onlyDumps() bool {
	pausesInstance := slices.ContainsFunc(j.Users, func(u user) bool { return u.isPaused() && !units.IsRun(u.Unit) })
	return !pausesInstance && slices.ContainsFunc(j.Users, user.hasCommand)
}

func (u user) container() string { return strings.TrimSuffix(u.Unit, ".service") }

// commandScript runs $1 so that each failed program fails it. $2 is set if it has a pipe. Debian 12's sh has no pipefail.
//
// podman passes no signal to a command, so the script kills its process group when its input ends. The runtime gives
// each command its own group, but crun does not make it the leader. The script drops the output, which may be a dump.
const commandScript = `exec 3<&0 </dev/null >/dev/null
if [ -z "$2" ]; then shell=sh
elif (set -o pipefail) 2>/dev/null; then shell='sh -o pipefail'
elif command -v bash; then shell='bash -o pipefail'
else
	echo "a failure in the pipe would go unnoticed, because the image has neither bash nor an sh with pipefail: write to a file, and join the steps with &&" >&2
	exit 2
fi
{ read -r _ <&3; kill -9 0; } 2>/dev/null &
watcher=$!
$shell -e -c "$1" 3<&-
status=$?
{ kill -9 $watcher; wait $watcher; } 2>/dev/null
exit $status`

var pipe = regexp.MustCompile(`(^|[^|])\|([^|]|$)`)

// killTime is how long a command may take to end, after its time limit or a cancellation.
const killTime = 10 * time.Second

// runCommand runs the user's command in its container. What it writes to stderr goes to the log of the service.
func (u user) runCommand(ctx context.Context, podman string) error {
	limit := cmp.Or(u.Timeout, api.DefaultBackupTimeout)
	tooLong := fmt.Errorf("it took more than %s: the label %s allows more", limit, api.LabelBackupTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, tooLong)
	defer cancel()

	cmd := exec.CommandContext(ctx, podman, "exec", "--interactive", u.container(),
		"sh", "-c", commandScript, "sh", u.Command, pipe.FindString(u.Command))
	input, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("run the %s of %s: %w", api.LabelBackupCommand, u.Service, err)
	}
	stderr := &commandLog{log: u.log}
	cmd.Stderr, cmd.Cancel, cmd.WaitDelay = stderr, input.Close, killTime

	err = cmd.Run()
	stderr.endLine()
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if errors.Is(err, context.Canceled) {
		err = errors.New("the backup was cancelled")
	}
	u.log("failed: " + err.Error())
	if said := strings.TrimSpace(string(stderr.end)); said != "" {
		err = fmt.Errorf("%w: %q", err, said)
	}
	return fmt.Errorf("the %s of %s has failed: %w", api.LabelBackupCommand, u.Service, err)
}

// log adds a line about the command to the log of the service.
func (u user) log(line string) {
	logFor(u.Unit, journal.PriErr, api.LabelBackupCommand+": "+line)
}

// commandLog logs a command's stderr as it arrives, so the log also has that of a command that hangs.
type commandLog struct {
	log  func(line string)
	line []byte // unfinished: programs write a line in pieces
	end  []byte
}

func (l *commandLog) Write(text []byte) (int, error) {
	const longestLine = 4096
	for piece := range bytes.Lines(text) {
		l.line = append(l.line, piece...)
		if bytes.HasSuffix(piece, []byte("\n")) || len(l.line) >= longestLine {
			l.endLine()
		}
	}

	const kept = 300
	l.end = append(l.end, text...)
	l.end = l.end[max(0, len(l.end)-kept):]
	return len(text), nil
}

func (l *commandLog) endLine() {
	if line := bytes.TrimSpace(l.line); len(line) > 0 {
		l.log(string(line))
	}
	l.line = nil
}
