// Package sshd gives the keys of users to the SSH server of a cloud machine, and ends the sessions of keys that are gone.
package sshd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"devctl/internal/api/sshkeys"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// Command installs the keys in a file. The agent runs it as a separate unit, because its own sandbox hides the users' homes.
var Command = kind.Command{Use: CommandName + " FILE", Help: "let the users with these keys log in (clouds)", Run: run}

// CommandName is the first word of Command.
const CommandName = "ssh-keys"

// login is the user of Fedora CoreOS that may become root.
const login = "core"

func run(ctx context.Context, c kind.Call) error {
	keys, err := os.ReadFile(c.Args[0])
	if err != nil {
		return err
	}
	account, err := user.Lookup(login)
	if err != nil {
		return err
	}
	former := c.Args[0] + ".former"
	gone, err := install(account, keys, former)
	if err != nil {
		return err
	}
	c.Log.Info("installed the SSH keys of users", "keys", len(sshkeys.Fingerprints(string(keys))), "removed", gone)
	if len(gone) > 0 {
		if err := endSessions(ctx, c, gone); err != nil {
			return err
		}
	}
	return os.Remove(former)
}

func endSessions(ctx context.Context, c kind.Call, gone []string) error {
	// Only root can write entries with _UID=0. OpenSSH 9.8 has renamed the process.
	journal, err := c.Output(ctx, "journalctl", "--boot", "--quiet", "--output=json", "--output-fields=_PID,MESSAGE", "_UID=0", "_COMM=sshd", "_COMM=sshd-session")
	if err != nil {
		return fmt.Errorf("find the sessions of removed keys: %w", err)
	}
	sessions, err := sessionsOf(strings.NewReader(journal), gone)
	for _, pid := range sessions {
		err = errors.Join(err, end(pid))
	}
	return err
}

// install replaces devctl's file in the folder that the sshd of Fedora CoreOS reads. Ignition has its own file there, with the keys of the
// spec. It returns the fingerprints that are no longer in any file. The file former keeps the earlier ones for the next attempt, until
// the caller has ended their sessions and deletes it.
func install(account *user.User, keys []byte, former string) (gone []string, err error) {
	var owner atomicfile.Owner
	if _, err := fmt.Sscan(account.Uid+" "+account.Gid, &owner.UID, &owner.GID); err != nil {
		return nil, fmt.Errorf("read the IDs of user %s: %w", account.Username, err)
	}
	folder := filepath.Join(account.HomeDir, ".ssh", "authorized_keys.d")
	for _, dir := range []string{filepath.Dir(folder), folder} {
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chown(dir, owner.UID, owner.GID)); err != nil {
			return nil, err
		}
	}
	noted, err := os.ReadFile(former)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	before := lists.Union(strings.Fields(string(noted)), fingerprintsIn(folder))
	if err := atomicfile.Write(former, []byte(strings.Join(before, "\n")), 0o600); err != nil {
		return nil, err
	}
	if err := atomicfile.WriteOwned(filepath.Join(folder, "devctl"), keys, 0o600, owner); err != nil {
		return nil, err
	}
	after := fingerprintsIn(folder)
	return slices.DeleteFunc(before, func(key string) bool { return slices.Contains(after, key) }), nil
}

// fingerprintsIn skips what sshd skips: hidden files, and those that cannot be read.
func fingerprintsIn(folder string) (all []string) {
	names, _ := fs.Glob(os.DirFS(folder), "[^.]*")
	for _, name := range names {
		text, _ := os.ReadFile(filepath.Join(folder, name))
		all = append(all, sshkeys.Fingerprints(string(text))...)
	}
	return all
}

// accepted matches what sshd logs for a login. Its group is the key's fingerprint.
var accepted = regexp.MustCompile(`^Accepted \S+ for \S+ from \S+ port \d+ ssh2(?:: \S+ (\S+))?`)

// sessionsOf returns the processes whose last login in a journal had one of the fingerprints. They may have ended.
func sessionsOf(journal io.Reader, fingerprints []string) (pids []int, err error) {
	last := map[int]string{}
	for entries := json.NewDecoder(journal); entries.More(); {
		var entry struct {
			PID     int    `json:"_PID,string"`
			Message string `json:"MESSAGE"`
		}
		// A message that is not plain text is a list of bytes, and is not a login.
		if err := entries.Decode(&entry); err != nil && !errors.As(err, new(*json.UnmarshalTypeError)) {
			return nil, fmt.Errorf("read the journal of sshd: %w", err)
		}
		if match := accepted.FindStringSubmatch(entry.Message); match != nil {
			last[entry.PID] = match[1]
		}
	}
	for pid, fingerprint := range last {
		if slices.Contains(fingerprints, fingerprint) {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids)
	return pids, nil
}

// end closes the connection that a process of sshd watches. Another program may have its ID by now.
func end(pid int) error {
	title, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline"))
	if !strings.HasPrefix(string(title), "sshd") || strings.Contains(string(title), "[listener]") {
		return nil
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("end the SSH session of process %d: %w", pid, err)
	}
	return nil
}
