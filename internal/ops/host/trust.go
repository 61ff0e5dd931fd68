package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"devctl/internal/base/child"
	"devctl/internal/pki"
	"devctl/internal/proxy/gateway"
)

// Trust lets this machine open the hosts of a local stack. It has their names in /etc/hosts, and the stack's CA in the stores of the system
// and of the browsers. Each entry has the stack's name. So a new CA replaces the old one, and both can be removed after the stack is gone.
type Trust struct {
	Root string // of the file system
	Home string // of the user
}

// Sites are the hosts of a stack.
type Sites struct {
	Stack, Address string
	Hosts          []string
	CA             string // PEM
}

// systemStore is a folder for CAs, and the command that lets programs use it.
type systemStore struct {
	dir    string
	update []string
}

var systemStores = []systemStore{
	{"usr/local/share/ca-certificates", []string{"update-ca-certificates", "--fresh"}}, // Debian, Ubuntu
	{"etc/pki/ca-trust/source/anchors", []string{"update-ca-trust"}},                   // Fedora
	{"etc/ca-certificates/trust-source/anchors", []string{"update-ca-trust"}},          // Arch
	{"etc/pki/trust/anchors", []string{"update-ca-certificates"}},                      // SUSE
}

// chromeStore is where Chrome and Chromium look first. browserStores are patterns for all such databases in a home folder.
const chromeStore = ".pki/nssdb"

var browserStores = []string{
	chromeStore, ".local/share/pki/nssdb", "snap/chromium/current/.pki/nssdb",
	".mozilla/firefox/*", ".config/mozilla/firefox/*", "snap/firefox/common/.mozilla/firefox/*",
}

// ErrNoCertutil means that the system has the CA, but the browsers do not.
var ErrNoCertutil = errors.New("browsers need certutil for the CA: install libnss3-tools or nss-tools")

func (t Trust) hostsFile() string { return filepath.Join(t.Root, "etc/hosts") }

// anchor returns the stack's file in the system's store, or "" if there is no such store.
func (t Trust) anchor(stack string) (file string, update []string) {
	if t.keychain() != "" {
		return filepath.Join(t.Root, keychainCopies, "devctl-"+stack+".crt"), nil
	}
	for _, store := range systemStores {
		if _, err := os.Stat(filepath.Join(t.Root, store.dir)); err == nil {
			return filepath.Join(t.Root, store.dir, "devctl-"+stack+".crt"), store.update
		}
	}
	return "", nil
}

// File returns where the system has a stack's CA, or "" if it has no store.
func (t Trust) File(stack string) string {
	file, _ := t.anchor(stack)
	return file
}

// Has reports whether the system has all names and the CA.
func (t Trust) Has(s Sites) bool {
	text, _ := os.ReadFile(t.hostsFile())
	file := t.File(s.Stack)
	ca, _ := os.ReadFile(file)
	missing := func(host string) bool { return !strings.Contains(string(text), s.line(host)) }
	return (file == "" || pki.Vouches(string(ca), s.CA, s.Hosts)) && !slices.ContainsFunc(s.unresolved(), missing)
}

// Knows reports whether the system has names or the CA of a stack.
func (t Trust) Knows(stack string) bool {
	text, _ := os.ReadFile(t.hostsFile())
	_, err := os.Stat(t.File(stack))
	return err == nil || strings.Contains(string(text), mark+stack+"\n")
}

// Set replaces the entries of a stack. Without hosts and a CA, it removes them.
func (t Trust) Set(ctx context.Context, s Sites) error {
	old, err := os.ReadFile(t.hostsFile())
	if err != nil {
		return err
	}
	text, err := s.into(string(old))
	if err != nil {
		return fmt.Errorf("%s %w", t.hostsFile(), err)
	}
	if _, err := put(ctx, t.hostsFile(), text); err != nil {
		return err
	}
	if t.keychain() != "" {
		return t.setInKeychain(ctx, s)
	}
	if file, update := t.anchor(s.Stack); file != "" {
		changed, err := put(ctx, file, s.CA)
		if changed && err == nil {
			err = asRoot(ctx, "", update...)
		}
		if err != nil {
			return err
		}
	}
	return t.setInBrowsers(ctx, s)
}

const mark = " # devctl trust: "

func (s Sites) line(host string) string { return s.Address + " " + host + mark + s.Stack + "\n" }

// unresolved returns the hosts that need a line in the hosts file.
func (s Sites) unresolved() []string {
	return slices.DeleteFunc(slices.Clone(s.Hosts), gateway.IsLocalhost)
}

// into returns a hosts file with the stack's names. It takes a name from another stack, but not from a line that the user wrote.
func (s Sites) into(file string) (string, error) {
	s.Hosts = slices.DeleteFunc(slices.Clone(s.Hosts), func(host string) bool {
		return gateway.IsLocalhost(host) && !strings.Contains(file, s.line(host)) // a program may rely on an older line
	})
	var b strings.Builder
	for line := range strings.Lines(file) {
		line = strings.TrimSuffix(line, "\n")
		entry, _, _ := strings.Cut(line, "#")
		words := strings.Fields(strings.ToLower(entry))
		same := slices.IndexFunc(words, func(name string) bool { return slices.Contains(s.Hosts, name) })
		switch {
		case strings.HasSuffix(line, mark+s.Stack), same > 0 && strings.Contains(line, mark):
		case same > 0 && words[0] != s.Address:
			return "", fmt.Errorf("already leads %s to %s: remove that line", words[same], words[0])
		default:
			b.WriteString(line + "\n")
		}
	}
	for _, host := range s.Hosts {
		b.WriteString(s.line(host))
	}
	return b.String(), nil
}

// setInBrowsers replaces the stack's CA in the databases of Chrome, Chromium and Firefox.
func (t Trust) setInBrowsers(ctx context.Context, s Sites) error {
	if _, err := exec.LookPath("certutil"); err != nil {
		if s.CA == "" {
			return nil
		}
		return ErrNoCertutil
	}
	var stores []string
	for _, pattern := range browserStores {
		found, _ := fs.Glob(os.DirFS(t.Home), pattern+"/cert9.db") // the patterns are valid
		for _, file := range found {
			stores = append(stores, filepath.Join(t.Home, filepath.Dir(file)))
		}
	}
	if s.CA != "" && !slices.ContainsFunc(stores, func(dir string) bool { return strings.HasSuffix(dir, "nssdb") }) { // Chrome has never run
		stores = append(stores, filepath.Join(t.Home, chromeStore))
	}
	for _, dir := range stores {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		entry := []string{"certutil", "-d", "sql:" + dir, "-n", "devctl " + s.Stack}
		var err error
		if runWith(ctx, "", append(entry, "-L")...) == nil {
			err = runWith(ctx, "", append(entry, "-D")...)
		}
		if err == nil && s.CA != "" {
			err = runWith(ctx, s.CA, append(entry, "-A", "-a", "-t", "C,,")...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// put gives a file of the system its content, or removes it if there is none. It writes in place, because /etc/hosts may be a mount.
func put(ctx context.Context, file, content string) (changed bool, err error) {
	if old, _ := os.ReadFile(file); string(old) == content {
		return false, nil
	}
	command := []string{"tee", file}
	if content == "" {
		command, err = []string{"rm", file}, os.Remove(file)
	} else {
		err = os.WriteFile(file, []byte(content), 0o644)
	}
	if errors.Is(err, fs.ErrPermission) {
		err = asRoot(ctx, content, command...)
	}
	return true, err
}

// asRoot runs a command with sudo, which asks at the terminal, unless this user is root.
func asRoot(ctx context.Context, input string, command ...string) error {
	if os.Geteuid() != 0 {
		command = append([]string{"sudo", "--"}, command...)
	}
	return runWith(ctx, input, command...)
}

func runWith(ctx context.Context, input string, command ...string) error {
	if err := child.Feed(ctx, input, command[0], command[1:]...); err != nil {
		return fmt.Errorf("run `%s`: %w", strings.Join(command, " "), err)
	}
	return nil
}
