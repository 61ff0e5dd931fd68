package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"devctl/api"
	"devctl/internal/clouds/servers/install"
	"devctl/units"
)

// installation returns the ID that devctl has given to this server. /etc/machine-id may be the same on all servers.
func installation() ([]setting, error) {
	owner, err := readOwner()
	return []setting{{keyInstance, owner["MACHINE"]}}, err
}

func readOwner() (map[string]string, error) {
	text, err := os.ReadFile(install.OwnerFile)
	if err != nil {
		return nil, fmt.Errorf("this is not a server of a stack: %w", err)
	}
	return units.ParseEnv(string(text)), nil
}

func installLayer(ctx context.Context, layer string) error {
	_, foreign := readOwner()
	config, err := io.ReadAll(os.Stdin)
	if err := errors.Join(foreign, err); err != nil {
		return err
	}
	return install.This.Install(context.WithoutCancel(ctx), layer, config)
}

// standDown ignores signals, because it stops the units around it.
func standDown(ctx context.Context, _ getter, _ *slog.Logger) error {
	if _, err := readOwner(); err != nil {
		return err
	}
	return install.This.StandDown(context.WithoutCancel(ctx))
}

// uninstallNode asks first, unless confirmed is set.
func uninstallNode(ctx context.Context, confirmed bool, stdout io.Writer) error {
	owner, err := readOwner()
	if err != nil {
		return err
	}
	if !confirmed {
		signal.Reset(syscall.SIGINT, syscall.SIGTERM) // or they would not end the question
		if err := confirmUninstall(owner["STACK"], os.Stdin, stdout); err != nil {
			return err
		}
	}
	return install.This.Uninstall(context.WithoutCancel(ctx), stdout)
}

func confirmUninstall(stack string, stdin io.Reader, stdout io.Writer) error {
	const question = "This deletes all data of stack %s on this server, and takes no backup.\n" +
		"Type the stack's name to continue: "
	_, _ = fmt.Fprintf(stdout, question, stack)
	var answer string
	if _, err := fmt.Fscanln(stdin, &answer); err != nil || answer != stack {
		return errors.New("nothing was removed: type the stack's name, or add --yes")
	}
	return nil
}

// markVolumes lets services use a server's volumes, unless the deployment means those of an earlier machine.
func markVolumes(get getter) error {
	disk := get(units.KeyDisk)
	if disk != get(keyInstance) {
		return errors.New("this server was replaced, and lacks the volumes of the old one: run `devctl up`")
	}
	return os.WriteFile(filepath.Join(api.VolumesDir, api.DiskMarker(disk)), nil, 0o644)
}
