package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/agent"
	"devctl/internal/base/atomicfile"
	"devctl/internal/etcd/etcdmember"
	"devctl/units"
)

const (
	machineIDFile = "/etc/machine-id"
	cgroupRoot    = "/sys/fs/cgroup"
)

// setup prepares the node for every other unit, once per boot.
func setup(ctx context.Context, get getter, log *slog.Logger) error {
	where, err := newCloud(get)
	if err != nil {
		return err
	}
	var known []setting
	if api.Platform(get(keyPlatform)).Facts().Installed {
		if known, err = installation(); err != nil {
			return err
		}
	} else if where != nil {
		founded, err := etcdmember.HasData(api.EtcdDataDir)
		if err != nil {
			return err
		}
		if known, err = identify(ctx, where, get, founded, log); err != nil {
			return err
		}
	}
	if err := completePlatform(api.PlatformEnvFile, known, machineIDFile, cgroupRoot); err != nil {
		return err
	}
	n, err := parseNode(over(known, get))
	if err != nil {
		return err
	}
	if n.Identity.Role == api.RoleMain {
		if err := agent.IssueCertificates(n.Identity, api.PKIDir, api.NodePKIDir, n.Lifetime, time.Now(), log); err != nil {
			return err
		}
	}
	notify(log, "prepared "+n.Identity.Name)
	return nil
}

// over returns a getter that looks in the settings first.
func over(some []setting, get getter) getter {
	return func(key string) string {
		if i := slices.IndexFunc(some, func(s setting) bool { return s.key == key }); i >= 0 {
			return some[i].value
		}
		return get(key)
	}
}

// completePlatform adds missing values to the platform's environment, and keeps existing ones. It adds what is known
// about the machine, and how podman has to treat cgroups. It adds the machine's ID if the platform sets none.
func completePlatform(file string, known []setting, machineID, cgroups string) error {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the platform's environment: %w", err)
	}
	have := units.ParseEnv(string(text))
	var b strings.Builder
	b.Write(text)
	if len(text) > 0 && !strings.HasSuffix(string(text), "\n") {
		b.WriteByte('\n')
	}
	add := func(key, value string) {
		if have[key] == "" {
			have[key] = value
			fmt.Fprintf(&b, "%s=%s\n", key, value)
		}
	}
	for _, s := range known {
		add(s.key, s.value)
	}
	if have[keyInstance] == "" {
		id, err := os.ReadFile(machineID)
		if err != nil {
			return fmt.Errorf("read the machine's ID: %w", err)
		}
		add(keyInstance, strings.TrimSpace(string(id)))
	}
	if have[keyCgroups] == "" {
		mode, err := podmanCgroups(cgroups)
		if err != nil {
			return err
		}
		add(keyCgroups, mode)
	}
	if b.String() == string(text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return fmt.Errorf("write the platform's environment: %w", err)
	}
	return atomicfile.Write(file, []byte(b.String()), 0o644)
}

// podmanCgroups returns the value of podman's --cgroups. With version 2, conmon and the workload each get a part of the
// unit's cgroup. With version 1, a podman in a container cannot create cgroups at all.
func podmanCgroups(root string) (string, error) {
	_, err := os.Stat(filepath.Join(root, "cgroup.controllers"))
	switch {
	case err == nil:
		return "split", nil
	case errors.Is(err, fs.ErrNotExist):
		return "disabled", nil
	}
	return "", fmt.Errorf("find out the version of cgroups: %w", err)
}
