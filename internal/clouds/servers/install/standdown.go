package install

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
	"devctl/internal/network/hostnet"
	"devctl/units"
)

// StandDown stops a node that the stack has replaced, also for later boots. Its data and its firewall stay.
func (m Machine) StandDown(ctx context.Context) error {
	r, err := m.readRecord(Node)
	if err != nil {
		return err
	}
	installed := func(names ...string) []string {
		return lists.Filter(names, func(unit string) bool { return m.exists(unitFile(unit)) })
	}
	if err := m.systemctl(ctx, "stop", installed(units.AgentName)...); err != nil { // it would start the others again
		return err
	}
	deployed, err := m.deployedUnits()
	if err != nil {
		return err
	}
	node := installed(slices.Concat(deployed, r.Units)...)
	return errors.Join( // a full disk must not keep the units running
		m.systemctl(ctx, "stop --no-block", node...),
		m.systemctl(ctx, "disable --no-reload", append(node, hostnet.WireGuardUnit, hostnet.ReplacedUnit)...),
		m.markReplaced(),
		m.remove(units.UpdateWindowFile), // no window updates it any more
	)
}

// markReplaced changes the ID of the installation, so that no update takes it for a working node.
func (m Machine) markReplaced() error {
	owner, err := os.ReadFile(m.path(OwnerFile))
	if err == nil {
		owner = bytes.Replace(owner, []byte("\nMACHINE="), []byte("\nMACHINE=replaced-"), 1)
		err = atomicfile.Write(m.path(OwnerFile), owner, 0o644)
	}
	if err != nil {
		return fmt.Errorf("mark the server as replaced: %w", err)
	}
	return nil
}
