package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path"
	"strings"
	"time"

	"devctl/internal/etcd/jsongateway"
	"devctl/units"
)

// Account returns how a copy on this node logs in to the bridge. It implements jsongateway.Accounts.
func Account(unit string) (a jsongateway.Account, found bool) {
	text, err := os.ReadFile(units.Config(path.Base(unit), accountFile))
	if err != nil || json.Unmarshal(text, &a) != nil || a.Name != unit {
		return a, false
	}

	number := strings.TrimSuffix(unit[strings.LastIndex(unit, "-")+1:], ".service") // see UnitName
	a.Member = memberPrefix + number
	return a, true
}

// releaseTimeout is how long one member of etcd may take. The copy's next start waits for it.
const releaseTimeout = 2 * time.Second

// Release gives up the lock of a primary whose container has ended. A replica can then take over before the lease runs out. bridges are
// addresses (host:port), and name is the copy's name for Patroni.
func Release(ctx context.Context, a jsongateway.Account, bridges []string, name string) error {
	var errs []error
	for _, address := range bridges {
		limited, cancel := context.WithTimeout(ctx, releaseTimeout)
		err := a.DeleteIf(limited, address, a.Prefix+leaderKey, name)
		cancel()
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
