package units

import (
	"fmt"
	"slices"
)

// On a main node that works, etcd and the controller compete with services and databases. Those are in app.slice, which
// gets at most half of the processors when system.slice needs them.

// A drop-in for such nodes. The kernel only protects a unit's memory as far as it protects that of its slice.
const (
	SystemSliceFile = Dir + "/system.slice.d/50-devctl.conf"
	SystemSlice     = "[Slice]\nMemoryLow=300M\nIOWeight=1000\n"
)

// urgentWeight is ten times the share of the processors that other units get. With a hundred times, a busy etcd starves
// sshd, the journal and PostgreSQL's bridge.
const urgentWeight = "1000"

// electionTimeout returns that of etcd in milliseconds.
func (a NodeArgs) electionTimeout() int {
	if a.Works { // a database can delay etcd's writes, and the members may be at different hosts
		return 1000
	}
	// This is half of etcd's default, but still at least 10 round trips within a region. The first election, and each
	// one after the leader is lost, then takes less than a second.
	return 500
}

// etcdSpaceLimits keep the database and the log within etcd's own file system, which has 1 GiB.
var etcdSpaceLimits = []string{fmt.Sprint("--quota-backend-bytes=", 512<<20), "--max-wals=2"}

// etcdQuiet keeps a busy etcd from writing three long lines for each slow request. It stands still while the journal
// is behind, which makes more requests slow.
var etcdQuiet = []string{"--log-level=warn", "--warning-apply-duration=2s", "--warning-unary-request-duration=2s"}

// favorEtcd gives etcd the processors, the memory and the disk before other units.
func favorEtcd(s *Service) {
	s.Urgent = true
	s.Start = slices.Concat(s.Start, etcdSpaceLimits, etcdQuiet)
	s.hardening = append(s.hardening,
		setting{"MemoryLow", "128M"},
		setting{"MemorySwapMax", "0"},
		setting{"OOMScoreAdjust", "-900"},
		setting{"IOWeight", "10000"},
	)
}

// favorAgent keeps the heartbeats going while etcd is busy. The agent is not urgent, because users' commands would
// inherit that.
func favorAgent(s *Service) {
	s.hardening = append(s.hardening, setting{"CPUWeight", urgentWeight})
}

// favorController keeps the controller small, and running when services have filled the memory.
func favorController(s *Service) {
	s.Environment = append(s.Environment, "GOGC=50")
	s.hardening = append(s.hardening, setting{"OOMScoreAdjust", "-500"})
}
