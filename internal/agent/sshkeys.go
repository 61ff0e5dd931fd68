package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/agent/sshd"
	"devctl/internal/api/sshkeys"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/child"
	"devctl/internal/base/failures"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// sshKeysFile hands the keys of users to sshd.Command. It exists for as long as the node may have any.
const sshKeysFile = "/var/lib/devctl/agent/ssh-keys"

// followSSHKeys gives the keys of users to sshd until ctx ends. Without etcd, the last ones stay. Follow repeats its call, so that a
// failure is retried.
func followSSHKeys(ctx context.Context, cli *clientv3.Client, log *slog.Logger, report func(kind.Report)) error {
	var installed *string
	return discovery.Follow(ctx, cli, discovery.SSHKeysKey, log, func(s discovery.Snapshot) {
		var keys string
		if text, found := s.Values[""]; found {
			if err := json.Unmarshal(text, &keys); err != nil {
				log.Error("the SSH keys in etcd are invalid, keeping the last ones", "error", err)
				return
			}
		}
		if installed != nil && *installed == keys {
			return
		}
		version := sshkeys.Version(keys)
		if err := installSSHKeys(ctx, keys); err != nil {
			log.Warn("cannot install the SSH keys of users, retrying", "error", err, failures.HasCondition)
			installed = nil
			version = "unknown"
		} else {
			installed = &keys
		}
		report(kind.Report{Fill: func(r *api.NodeRecord) { r.SSHKeys = version }})
	})
}

func installSSHKeys(ctx context.Context, keys string) error {
	if _, err := os.Stat(sshKeysFile); keys == "" && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(sshKeysFile), 0o700), atomicfile.Write(sshKeysFile, []byte(keys), 0o600)); err != nil {
		return err
	}
	err := child.Run(ctx, "systemd-run", "--quiet", "--collect", "--unit=devctl-ssh-keys", "--service-type=oneshot",
		"--property=TimeoutStartSec=1min", api.Daemon, sshd.CommandName, sshKeysFile)
	if err != nil {
		return fmt.Errorf("give the keys to sshd: %w", err)
	}
	if keys == "" {
		return os.Remove(sshKeysFile)
	}
	return nil
}
