package patching

import (
	"encoding/json"
	"fmt"
	"regexp"

	"devctl/internal/kinds/kind"
)

// EndMaintenance cancels the maintenance in a snapshot of etcd. Its servers may have had their turns since.
func EndMaintenance(snapshot kind.Snapshot) error {
	key := kind.Maintenance.String()
	text, err := snapshot.Value(key)
	if err != nil {
		return fmt.Errorf("read the maintenance in the snapshot: %w", err)
	}
	values := kind.Values{}
	if err := kind.Maintenance.Decode(values, text); err != nil {
		return err
	}
	m := kind.Maintenance.In(values)
	if m.Server() == "" {
		return nil
	}
	text, _ = json.Marshal(cancelled(m, m.Since, "etcd was restored from a snapshot")) // it is plain data
	return snapshot.Replace("^"+regexp.QuoteMeta(key)+"$", map[string]string{key: string(text)})
}
