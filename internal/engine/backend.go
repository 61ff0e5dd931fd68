package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/common/tokens"

	"devctl/internal/base/atomicfile"
)

// backend stores the states of stacks. It covers what Pulumi's CLI does not report.
type backend interface {
	exists(stack string) bool
	learn(exists bool) // sets whether the stack exists after an operation
	// unlock removes the locks of dead processes and their unfinished files, if it can. If another process holds a
	// lock, it returns a *LockedError.
	unlock(stack string) error
}

// files reads the files of Pulumi's file backend directly. This saves starting the CLI, which also cannot say which
// process holds a lock.
type files struct{ dir, project string }

var _ backend = files{}

func (b files) checkpoint(stack string) string {
	return filepath.Join(b.dir, ".pulumi", "stacks", b.project, stack+".json")
}

func (files) learn(bool) {} // exists always checks the files

func (b files) exists(stack string) bool {
	_, err := os.Stat(b.checkpoint(stack))
	return err == nil
}

// create creates an empty stack like `pulumi stack init`, which takes 0.4 s. The first run then chooses how its secrets
// are encrypted. An existing stack is kept.
//
// It writes the state in the folder aside and then moves it, so there is never an incomplete state. If that folder is
// on another disk, it does nothing.
func (b files) create(stack, aside string) error {
	checkpoint, err := json.Marshal(apitype.CheckpointV3{Stack: tokens.QName("organization/" + b.project + "/" + stack)})
	if err != nil {
		return fmt.Errorf("create stack %q: %w", stack, err)
	}
	data, err := json.Marshal(apitype.VersionedCheckpoint{Version: 3, Checkpoint: checkpoint})
	if err != nil {
		return fmt.Errorf("create stack %q: %w", stack, err)
	}
	path := b.checkpoint(stack)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("create stack %q: %w", stack, err)
	}
	err = atomicfile.Create(path, aside, data, 0o600)
	if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, syscall.EXDEV) {
		return fmt.Errorf("create stack %q: %w", stack, err)
	}
	return nil
}

func (b files) unlock(stack string) error {
	// A writer holds a lock until its file is complete. If a file is incomplete now and no lock is found afterwards,
	// its writer is dead.
	halves, err := b.halfWritten(stack)
	if err != nil {
		return err
	}
	if err := b.breakLocks(stack); err != nil {
		return err
	}
	for _, file := range halves {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove files of a dead process: %w", err)
		}
	}
	return nil
}

// halfWritten lists the incomplete files for the stack's state or its backup. Their names consist of the final name,
// the time in hexadecimal digits, and .tmp. They come from gocloud.dev/blob/fileblob, which Pulumi uses.
func (b files) halfWritten(stack string) ([]string, error) {
	var halves []string
	for _, name := range []string{b.checkpoint(stack), b.checkpoint(stack) + ".bak"} {
		files, err := filepath.Glob(globQuoted(name) + ".*.tmp")
		if err != nil {
			return nil, fmt.Errorf("find files of a dead process: %w", err)
		}
		for _, file := range files {
			// The name of another stack may start with the same text.
			written := strings.TrimSuffix(strings.TrimPrefix(file, name+"."), ".tmp")
			if _, err := strconv.ParseUint(written, 16, 64); err == nil {
				halves = append(halves, file)
			}
		}
	}
	return halves, nil
}

// pulumiRuns reports whether the process is a running pulumi. It is not enough that the process ID exists. The process
// may have exited without its parent reading the exit code, or the ID may belong to a new process.
func pulumiRuns(pid int) bool {
	stat, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
	}
	// The format is "pid (name) state …", and the name may contain parentheses.
	before, after, _ := strings.Cut(string(stat), "(")
	name, state, found := strings.CutLast(after, ")")
	if before == "" || !found {
		return true
	}
	state = strings.TrimSpace(state)
	return name == "pulumi" && !strings.HasPrefix(state, "Z") && !strings.HasPrefix(state, "X")
}
