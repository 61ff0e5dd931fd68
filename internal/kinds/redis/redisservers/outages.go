package redisservers

import (
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// firstStart is how long a new server may take to start. Nobody misses it until then.
const firstStart = 2 * time.Minute

// outages names the team's servers whose primary does not run.
func outages(v kind.View) (st kind.Status) {
	servers := map[string]server{}
	for _, one := range Key.In(v.Values).All {
		if one.watched() && one.Environment == "" {
			servers[one.Service()] = one
		}
	}
	for _, a := range v.Assignments {
		one, found := servers[a.Service]
		if !found || a.Once() || a.Instance.Number != max(1, one.Primary) {
			continue
		}
		if why := whyDown(v, one, a); why != "" {
			down := api.CodeRedisDown.Of(one.Name, "Redis server %s is down: %s", one.Name, why).On(a.Node)
			st.Add(down.WithNext("see why: devctl redis show %s", one.Name))
		}
	}
	return st
}

// whyDown says why the primary of a server does not run, or returns "".
func whyDown(v kind.View, one server, primary api.Assignment) string {
	node, live := v.Node(primary.Node)
	unit := v.Units[primary.Node][primary.Unit]
	isNew := node.LastHeartbeat.Sub(one.Created) < firstStart
	switch {
	case !live:
		return primary.Node + " has its primary, and does not respond"
	case unit.Serves(), isNew && !unit.Failed():
		return ""
	}
	return "its primary on " + primary.Node + " does not run"
}
