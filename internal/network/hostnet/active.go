package hostnet

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"devctl/internal/base/filelock"
)

// activeRules has the input that the firewall's script has loaded last, during a trial too.
const activeRules = "/run/devctl-firewall.nft"

// WithActiveRules calls f with the input for nft that a server's firewall should have now, unless it should have none.
// Meanwhile, no trial begins or ends. If one is just doing so, the result is busy. root is the machine's root folder.
func WithActiveRules(root string, f func(input string)) (busy bool, _ error) {
	lock, err := os.Open(filepath.Join(root, firewallState, "lock"))
	if errors.Is(err, fs.ErrNotExist) { // the machine is not one of the user's servers
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("open the firewall's lock: %w", err)
	}
	defer lock.Close()
	if filelock.Try(lock) != nil {
		return true, nil
	}
	input, err := os.ReadFile(filepath.Join(root, activeRules))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read the firewall's rules: %w", err)
	}
	f(string(input))
	return false, nil
}
