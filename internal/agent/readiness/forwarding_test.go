package readiness

import (
	"testing"

	"devctl/api"
)

// knocked is a container whose port on the node gives one answer.
type knocked struct {
	container
	answer Answer
}

func (k *knocked) Knock(int) Answer { return k.answer }

func TestForwarding(t *testing.T) {
	t.Parallel()
	const cause = "web cannot be reached: the node's firewall does not forward connections to its port 3000"
	unreachable := api.UnitStatus{Active: "failed", Sub: api.SubUnreachable, Cause: cause, Message: cause}
	const open, loopback = "0.0.0.0:3000", "127.0.0.1:3000"
	for name, c := range map[string]struct {
		instance api.Instance
		listener string
		answers  []Answer
		want     api.UnitStatus // after the last one
	}{
		"it works":                     {exposed, open, []Answer{Open, Open}, running},
		"its rule is gone":             {exposed, open, []Answer{Open, Refused, Refused}, unreachable},
		"one refusal":                  {exposed, open, []Answer{Open, Refused}, running},
		"its rule is back":             {exposed, open, []Answer{Open, Refused, Refused, Open}, running},
		"the port has never worked":    {exposed, open, []Answer{Refused, Refused}, running},
		"a site, after a new agent":    {hosted, open, []Answer{Refused, Refused}, unreachable},
		"the program has closed it":    {hosted, loopback, []Answer{Open, Refused, Refused}, running},
		"the program is slow to serve": {hosted, open, []Answer{Open, Silent, Silent}, running},
	} {
		node := &knocked{listeners: listenOn(c.listener)}
		forwarding := &Forwarding{Ports: node}
		var got api.UnitStatus
		now := noon
		for _, node.answer = range c.answers {
			now = now.Add(knockPause)
			got = forwarding.Judge(web(c.instance), running, now)
		}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
