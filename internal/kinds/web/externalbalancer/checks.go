package externalbalancer

import (
	"fmt"
	"strings"
	"time"

	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// checkWatch notices that the checks of the load balancer no longer arrive. The proxy forgets them at each reload.
type checkWatch struct {
	last    string    // what the proxy has said about the latest check
	arrived time.Time // when that was new, or when the watch began
	missing bool
}

// observe takes what the proxy says about the latest check. The time in which it does not respond raises no warning.
func (w *checkWatch) observe(check string, responds bool, now time.Time) {
	isNew := check != "" && check != w.last
	if isNew {
		w.last = check
	}
	if isNew || w.arrived.IsZero() || !responds && !w.missing {
		w.arrived = now
	}
	w.missing = now.Sub(w.arrived) > haproxy.ChecksWithin
}

// MissingChecks names the servers at which no health check has arrived for a minute. It returns "" if there are none.
func MissingChecks(s kind.State) string {
	var names []string
	for _, n := range s.Nodes {
		if n.Unchecked {
			names = append(names, n.Name)
		}
	}

	if len(names) == 0 || !Used(*s.Deployment) {
		return ""
	}
	return fmt.Sprintf("the load balancer has not checked port %d of %s for over a minute", HealthPort, strings.Join(names, ", "))
}

func notes(s kind.State) []string {
	missing := MissingChecks(s)
	if missing == "" {
		return nil
	}
	return []string{missing + ", so visitors may get errors; see why: devctl verify"}
}
