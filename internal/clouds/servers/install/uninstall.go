package install

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"syscall"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/etcd/owndisk"
	"devctl/units"
)

// ownFolders contain only devctl's files and the stack's data.
var ownFolders = []string{
	"/etc/devctl", "/var/lib/devctl", "/var/lib/devctl-firewall", "/run/devctl", units.NetworkDir,
	"/run/devctl-firewall.nft",
}

// Uninstall removes devctl's units, containers and files, with all data. Debian's packages stay.
// It tells the user about data that it must keep.
func (m Machine) Uninstall(ctx context.Context, user io.Writer) error {
	r, err := m.readRecord(Node)
	if err != nil {
		return err
	}

	if err := m.stopAll(ctx, r, user); err != nil {
		return err
	}
	network, err := m.readRecord(Network)
	if err != nil {
		return err
	}
	if err := m.retire(ctx, network.Units); err != nil {
		return err
	}
	if err := m.removeSnippets(ctx, r); err != nil {
		return err
	}

	own := lists.Filter(r.Files, units.IsOwnPath)
	others := []string{units.NetworkSocket, units.UpdateWindowFile, units.UpdateRunFile}
	if err := m.remove(slices.Concat(own, network.Files, ownFolders, others)...); err != nil {
		return err
	}
	m.pruneFolders(lists.Union(r.NewDirs, network.NewDirs), nil)
	if err := m.Run(ctx, "systemctl", "daemon-reload"); err != nil {
		return err
	}

	// The record goes before the originals, or a second attempt would delete the restored files.
	return m.remove(api.Daemon, recordFile(Node), Dir)
}

func (m Machine) stopAll(ctx context.Context, r record, user io.Writer) error {
	if len(r.Units) == 0 {
		return nil
	}
	if err := m.retire(ctx, []string{units.AgentName}); err != nil { // it would start the others again
		return err
	}
	_ = m.systemctl(ctx, "stop", units.ShutdownName) // it only exists if the agent has run since the boot

	deployed, err := m.deployedUnits()
	if err != nil {
		return err
	}
	if err := errors.Join(m.retire(ctx, deployed), m.retire(ctx, r.Units)); err != nil {
		return err
	}
	if m.exists(path.Join(api.EtcdDataDir, owndisk.Marker)) {
		if err := m.Run(ctx, "umount", "--lazy", api.EtcdDataDir); err != nil {
			return err
		}
	}
	if err := m.Run(ctx, "sh", "-ec", disconnect); err != nil {
		return err
	}
	return m.clearPodman(ctx, user)
}

// disconnect removes what the network between services leaves in the kernel until the next boot.
const disconnect = `
nft list tables | grep -E ' devctl(_network|_leave|_pause|_host)?$' | while read -r table; do nft delete $table; done
[ ! -e /sys/class/net/devctl0 ] || ip link delete devctl0
ip route flush table all root ` + units.ServiceNetwork

// retire stops and deletes those of the units that exist.
func (m Machine) retire(ctx context.Context, names []string) error {
	names = lists.Filter(names, func(unit string) bool { return m.exists(unitFile(unit)) })
	if err := errors.Join(m.stop(ctx, names...), m.systemctl(ctx, "disable --no-reload", names...)); err != nil {
		return err
	}
	_ = m.systemctl(ctx, "reset-failed", names...) // systemd has already forgotten those that stopped cleanly
	for _, unit := range names {
		if err := m.remove("/run/systemd/system/"+unit+".d", unitFile(unit)+".d", unitFile(unit)); err != nil {
			return err
		}
	}
	return nil
}

// remove deletes files and folders. A folder at which the user has mounted a disk only loses its content.
func (m Machine) remove(names ...string) error {
	for _, name := range names {
		if err := os.RemoveAll(m.path(name)); err != nil && !errors.Is(err, syscall.EBUSY) {
			return fmt.Errorf("delete %s: %w", name, err)
		}
	}
	return nil
}
