package discovery

import (
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/endpointsharding"
	"google.golang.org/grpc/balancer/roundrobin"
	"google.golang.org/grpc/connectivity"

	"devctl/internal/base/lists"
)

const (
	// sparingName is the name of gRPC's round robin without the last member that was slow.
	sparingName = "devctl_sparing"
	// slowAnswer is how long a read or write may take before its member is spared for spareTime.
	slowAnswer = 500 * time.Millisecond
	spareTime  = time.Minute
	// leastToSpare leaves two members. A single one could be a learner, which refuses all requests.
	leastToSpare = 3
)

func init() { balancer.Register(sparing{}) }

type sparing struct{}

func (sparing) Name() string { return sparingName }

func (sparing) Build(conn balancer.ClientConn, opts balancer.BuildOptions) balancer.Balancer {
	return balancer.Get(roundrobin.Name).Build(&sparingConn{ClientConn: conn}, opts)
}

// sparingConn wraps the pickers of one client.
type sparingConn struct {
	balancer.ClientConn
	slow atomic.Pointer[slowMember]
}

type slowMember struct {
	conn  balancer.SubConn
	until time.Time
}

func (c *sparingConn) UpdateState(state balancer.State) {
	isReady := func(member endpointsharding.ChildState) bool {
		return member.State.ConnectivityState == connectivity.Ready
	}
	if lists.Count(endpointsharding.ChildStatesFromPicker(state.Picker), isReady) >= leastToSpare {
		state.Picker = sparingPicker{turns: state.Picker, slow: &c.slow}
	}
	c.ClientConn.UpdateState(state)
}

type sparingPicker struct {
	turns balancer.Picker
	slow  *atomic.Pointer[slowMember]
}

func (p sparingPicker) Pick(call balancer.PickInfo) (balancer.PickResult, error) {
	picked, err := p.turns.Pick(call)
	if slow := p.slow.Load(); slow != nil && slow.conn == picked.SubConn && time.Now().Before(slow.until) {
		picked, err = p.turns.Pick(call)
	}
	if !strings.HasPrefix(call.FullMethodName, "/etcdserverpb.KV/") { // a watch takes as long as its caller likes
		return picked, err
	}
	begun := time.Now()
	picked.Done = func(balancer.DoneInfo) {
		if time.Since(begun) > slowAnswer {
			p.slow.Store(&slowMember{conn: picked.SubConn, until: time.Now().Add(spareTime)})
		}
	}
	return picked, err
}
