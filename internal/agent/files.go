package agent

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"devctl/api"
	"devctl/internal/base/atomicfile"
)

// placeholder is ${secret:NAME} or ${secret-sha256:NAME}.
var placeholder = regexp.MustCompile(`\$\{secret(-sha256)?:([A-Za-z0-9._-]+)\}`)

// fill replaces placeholders with secrets. It calls lookup once per placeholder and returns the first error.
func fill(content string, lookup func(name string) (string, error)) (string, error) {
	var failed error
	text := placeholder.ReplaceAllStringFunc(content, func(match string) string {
		parts := placeholder.FindStringSubmatch(match)
		value, err := lookup(parts[2])
		if err != nil {
			if failed == nil {
				failed = err
			}
			return ""
		}
		if parts[1] != "" {
			sum := sha256.Sum256([]byte(value))
			return hex.EncodeToString(sum[:])
		}
		return value
	})
	return text, failed
}

// render returns the files of an assignment with the secrets and the node's network device filled in. content is the
// hash of all that has to be on disk.
func render(a api.Assignment, lookup func(name string) (string, error), device func() (string, error)) (files []api.File, content string, err error) {
	if a.Unit != filepath.Base(a.Unit) || filepath.Ext(a.Unit) == "" {
		return nil, "", fmt.Errorf("invalid unit name %q", a.Unit)
	}
	for _, f := range a.Files {
		if !filepath.IsAbs(f.Path) || filepath.Clean(f.Path) != f.Path {
			return nil, "", fmt.Errorf("the path %q is not absolute and clean", f.Path)
		}
		if strings.Contains(f.Content, api.DevicePlaceholder) {
			name, err := device()
			if err != nil {
				return nil, "", fmt.Errorf("fill in %s: %w", f.Path, err)
			}
			f.Content = strings.ReplaceAll(f.Content, api.DevicePlaceholder, name)
		}
		if f.Content, err = fillDevices(f.Content); err != nil {
			return nil, "", fmt.Errorf("fill in %s: %w", f.Path, err)
		}
		if f.Content, err = fill(f.Content, lookup); err != nil {
			return nil, "", fmt.Errorf("fill in %s: %w", f.Path, err)
		}
		files = append(files, f)
	}
	hash := sha256.New()
	if err := json.NewEncoder(hash).Encode([]any{a.Text, files, a.Dirs}); err != nil {
		return nil, "", fmt.Errorf("hash the files of %s: %w", a.Unit, err)
	}
	return files, hex.EncodeToString(hash.Sum(nil)), nil
}

// deviceWith matches the results of api.DeviceWith.
var deviceWith = regexp.MustCompile(`\$\{device:([0-9.]+)\}`)

// fillDevices replaces them with the names of network interfaces.
func fillDevices(content string) (string, error) {
	for _, found := range deviceWith.FindAllStringSubmatch(content, -1) {
		name, err := deviceOf(found[1])
		if err != nil {
			return "", err
		}
		content = strings.ReplaceAll(content, found[0], name)
	}
	return content, nil
}

// deviceOf returns the name of the network interface that has the address.
func deviceOf(address string) (string, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return "", fmt.Errorf("find the interface with %s: %w", address, err)
	}
	for _, i := range interfaces {
		addresses, err := i.Addrs()
		if err != nil {
			return "", fmt.Errorf("find the interface with %s: %w", address, err)
		}
		for _, a := range addresses {
			if ip, ok := a.(*net.IPNet); ok && ip.IP.String() == address {
				return i.Name, nil
			}
		}
	}
	return "", fmt.Errorf("no interface has the address %s", address)
}

// writeFile creates or changes the file on disk so that it matches f. It does not touch a file that already matches.
func writeFile(f api.File) error {
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
		return err
	}
	mode := fs.FileMode(f.Mode).Perm()
	info, err := os.Lstat(f.Path)
	if err == nil && info.Mode() == mode && ownedBy(info, f) {
		if text, err := os.ReadFile(f.Path); err == nil && bytes.Equal(text, []byte(f.Content)) {
			return nil
		}
	}
	if f.Live && err == nil && info.Mode() == mode && ownedBy(info, f) {
		return overwrite(f.Path, []byte(f.Content))
	}
	return atomicfile.WriteOwned(f.Path, []byte(f.Content), mode, atomicfile.Owner{UID: f.UID, GID: f.GID})
}

// overwrite changes the content of a file, which stays the same file. Readers never find it empty.
func overwrite(path string, content []byte) (err error) {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if _, err := file.WriteAt(content, 0); err != nil {
		return err
	}
	return file.Truncate(int64(len(content)))
}

// makeDir ensures that a folder exists with the mode and the owner of f. It keeps what is in the folder.
func makeDir(f api.File) error {
	if err := os.MkdirAll(f.Path, 0o755); err != nil {
		return err
	}
	info, err := os.Lstat(f.Path)
	if err != nil {
		return err
	}
	if !ownedBy(info, f) {
		if err := os.Chown(f.Path, f.UID, f.GID); err != nil {
			return err
		}
	}
	if mode := fs.FileMode(f.Mode).Perm(); info.Mode().Perm() != mode {
		return os.Chmod(f.Path, mode)
	}
	return nil
}

func ownedBy(info fs.FileInfo, f api.File) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == f.UID && int(stat.Gid) == f.GID
}

// removeFile deletes a file, and its folder if that is empty then.
func removeFile(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_ = os.Remove(filepath.Dir(path)) // fails if the folder is not empty, and then it stays
	return nil
}

// loadOwned reads what the agent owns. A new node owns nothing.
func loadOwned(path string) (map[string]applied, error) {
	owned := map[string]applied{}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return owned, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the agent's state: %w", err)
	}
	if err := json.Unmarshal(text, &owned); err != nil {
		return nil, fmt.Errorf("read the agent's state: decode %s: %w", path, err)
	}
	return owned, nil
}

func saveOwned(path string, owned map[string]applied) error {
	text, err := json.MarshalIndent(owned, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the agent's state: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(path, append(text, '\n'), 0o600)
}
