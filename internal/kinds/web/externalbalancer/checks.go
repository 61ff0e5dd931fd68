package externalbalancer

import (
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

// checkWatch notices that the checks of the load balancer no longer arrive. The proxy forgets them at each reload.
type checkWatch struct {
	last     string // what the proxy has said about the latest check
	observed time.Time
	silence  time.Duration // since that check, without the time in which the proxy has not responded
}

// observe takes what the proxy says about the latest check.
func (w *checkWatch) observe(check string, responds bool, now time.Time) {
	switch {
	case check != "" && check != w.last:
		w.last = check
		w.silence = 0
	case responds && !w.observed.IsZero():
		w.silence += now.Sub(w.observed)
	}
	w.observed = now
}

func (w *checkWatch) missing() bool { return w.silence > haproxy.ChecksWithin }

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

func notes(s kind.State) api.Conditions {
	missing := MissingChecks(s)
	if missing == "" {
		return nil
	}
	c := api.CodeBalancerUnproven.Of("", "%s, so visitors may get errors", missing)
	return api.Conditions{c.WithNext("see why: devctl verify")}
}
