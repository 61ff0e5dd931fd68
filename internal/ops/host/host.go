// Package host knows the machine that devctl runs on: its folders, and whether it has what devctl needs.
package host

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"

	"devctl/internal/base/arch"
	"devctl/internal/clouds"
	"devctl/stacks"
)

// BinDir returns the folder of the programs that devctl starts or installs on nodes. By default it is devctl's own
// folder.
func BinDir(getenv func(string) string) string {
	if dir := getenv("DEVCTL_BIN_DIR"); dir != "" {
		return dir
	}
	self, err := os.Executable()
	if err != nil {
		return "bin"
	}
	if target, err := filepath.EvalSymlinks(self); err == nil {
		self = target
	}
	return filepath.Dir(self)
}

// NodeDir returns the folder in bin with the programs for a stack's nodes. An installed devctl has separate programs for
// servers and cloud machines, because it may run on another platform.
func NodeDir(bin string, spec *stacks.Spec) string {
	if clouds.Driver(spec.Provider).HostImages {
		return bin
	}
	return MachineDir(bin, spec.NodeArchitecture())
}

// MachineDir is NodeDir for any servers or cloud machines of an architecture.
func MachineDir(bin, architecture string) string {
	dir := filepath.Join(bin, architecture)
	if architecture == arch.AMD64 {
		dir = filepath.Join(bin, "cloud")
	}
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		return dir
	}
	return bin
}

// DataDir returns the folder with states, logs and the passphrase.
func DataDir(getenv func(string) string) (string, error) {
	if dir := getenv("DEVCTL_HOME"); dir != "" {
		return dir, nil
	}
	if dir := getenv("XDG_DATA_HOME"); dir != "" {
		return filepath.Join(dir, "devctl"), nil
	}
	home := getenv("HOME")
	if home == "" { // CI jobs and timers may have no HOME, but the account has one
		account, err := user.Current()
		if err != nil || account.HomeDir == "" {
			return "", errors.New("find the data folder: this user has no home; set DEVCTL_HOME")
		}
		home = account.HomeDir
	}
	return filepath.Join(home, ".local", "share", "devctl"), nil
}
