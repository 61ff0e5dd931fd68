package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/base/filelock"
)

// holder is who works on a stack. It is the content of the locked file.
type holder struct {
	Command string    `json:"command"`
	PID     int       `json:"pid"`
	User    string    `json:"user"`
	Host    string    `json:"host"`
	Since   time.Time `json:"since"`
}

// Hold locks the stack until release is called. Other processes with the same data folder then get a *LockedError that
// names the command and who runs it.
//
// Pulumi's own lock also works across machines, but only exists while the engine runs an operation. A command takes
// longer. The kernel releases the lock when the process exits for any reason. Hold only needs the options Project,
// Stack and Home.
func Hold(o Options, command string) (release func(), err error) {
	if err := o.checkNames(); err != nil {
		return nil, err
	}
	h, err := newHome(o.Home)
	if err != nil {
		return nil, err
	}
	path := h.lock(o.Project, o.Stack)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("lock stack %q: %w", o.Stack, err)
	}
	// Do not delete the file on release. Another process may have opened it, and would then lock a file that no other
	// process sees.
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock stack %q: %w", o.Stack, err)
	}
	err = filelock.Try(file)
	switch {
	case errors.Is(err, filelock.ErrHeld):
		err = heldBy(o.Stack, file)
	case err == nil:
		if err = sign(file, command); errors.Is(err, unix.ENOSPC) {
			err = nil // destroy must be able to free the disk
		}
	default:
		err = fmt.Errorf("lock stack %q: %w", o.Stack, err)
	}
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return func() { filelock.Release(file) }, nil
}

// sign writes the current process to the file.
func sign(file *os.File, command string) error {
	now := holder{Command: command, PID: os.Getpid(), Since: time.Now().UTC().Truncate(time.Second)}
	var err error
	if now.Host, err = os.Hostname(); err != nil {
		return fmt.Errorf("lock the stack: %w", err)
	}
	if who, err := user.Current(); err == nil { // the user name is optional
		now.User = who.Username
	}
	data, err := json.Marshal(now)
	if err != nil {
		return fmt.Errorf("lock the stack: %w", err)
	}
	if err := file.Truncate(0); err != nil {
		return fmt.Errorf("lock the stack: %w", err)
	}
	if _, err := file.WriteAt(data, 0); err != nil {
		return fmt.Errorf("lock the stack: %w", err)
	}
	return nil
}

// heldBy returns who locked the file.
func heldBy(stack string, file *os.File) error {
	data, err := io.ReadAll(file)
	var by holder
	if err == nil {
		err = json.Unmarshal(data, &by)
	}
	if err != nil { // the holder has not written the file yet
		return fmt.Errorf("stack %q is being changed by a process that holds %s; try again", stack, file.Name())
	}
	return &LockedError{Stack: stack, Command: by.Command, PID: by.PID, User: by.User, Host: by.Host, Since: by.Since}
}
