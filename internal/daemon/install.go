package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"devctl/api"
	"devctl/internal/clouds/servers/install"
	"devctl/units"
)

// installation returns the ID that devctl has given to this server. /etc/machine-id may be the same on all servers.
func installation() ([]setting, error) {
	text, err := os.ReadFile(install.OwnerFile)
	if err != nil {
		return nil, fmt.Errorf("this is not a server of a stack: %w", err)
	}
	return []setting{{keyInstance, units.ParseEnv(string(text))["MACHINE"]}}, nil
}

func installLayer(ctx context.Context, layer string) error {
	_, foreign := installation()
	config, err := io.ReadAll(os.Stdin)
	if err := errors.Join(foreign, err); err != nil {
		return err
	}
	return install.This.Install(context.WithoutCancel(ctx), layer, config)
}

func uninstallNode(ctx context.Context, _ getter, _ *slog.Logger) error {
	if _, err := installation(); err != nil {
		return err
	}
	return install.This.Uninstall(context.WithoutCancel(ctx))
}

// markVolumes lets services use a server's volumes, unless the deployment means those of an earlier machine.
func markVolumes(get getter) error {
	disk := get(units.KeyDisk)
	if disk != get(keyInstance) {
		return errors.New("this server was replaced, and lacks the volumes of the old one: run `devctl up`")
	}
	return os.WriteFile(filepath.Join(api.VolumesDir, api.DiskMarker(disk)), nil, 0o644)
}
