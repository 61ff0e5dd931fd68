package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"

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
