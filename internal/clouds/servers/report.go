package servers

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/clouds/servers/shell"
	"devctl/stacks"
)

// report is what a server says about itself.
type report struct {
	asked, answered time.Time
	err             error

	owner   owner // zero without devctl
	applied Applied

	system, processor string
	hardware          string // differs between machines
	clock             time.Time
	memory, freeDisk  stacks.Size

	hasSystemd, hasUFW, hasContainers bool

	rivals        []string // units that change the firewall
	droppingTable string   // of nftables
	leftovers     []string // files that devctl would overwrite
	routes        []string
	rules         []string // of devctl's firewall
	listeners     []listener
}

// listener is a program that has a port.
type listener struct {
	port       api.PortRange
	program    string
	unit       string // of systemd, if it runs in a service
	isPackaged bool   // a package of Debian has started it
}

// listenerLine finds the protocol, the port, the program and its process in a line of ss.
var listenerLine = regexp.MustCompile(`^(tcp|udp)(?:\s+\S+){3}\s+\S+:(\d+)\s+\S+(?:\s+users:\(\("([^"]*)",pid=(\d+))?`)

func parseListeners(facts map[string][]string) (all []listener) {
	unitOf := map[string]string{}
	for _, line := range facts["unit"] {
		process, unit, _ := strings.Cut(line, " ")
		unitOf[process] = unit
	}

	for _, line := range facts["listener"] {
		found := listenerLine.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		port, _ := strconv.Atoi(found[2]) // it has only digits
		all = append(all, listener{
			port:       api.PortRange{First: port, Last: port, UDP: found[1] == "udp"},
			program:    cmp.Or(found[3], "the kernel"),
			unit:       unitOf[found[4]],
			isPackaged: slices.Contains(facts["packaged"], found[4]),
		})
	}
	return all
}

// owner is the content of install.OwnerFile.
type owner struct{ stack, stackID, node, machine string }

// Parts of Applied, as a server records them.
const (
	partNetwork = "network"
	partImages  = "images"
	partNode    = "node"
)

// parseReport reads the output of inspectScript.
func parseReport(text string) report {
	first, all := map[string]string{}, map[string][]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(line, "=")
		all[key] = append(all[key], strings.TrimSpace(value))
		first[key] = all[key][0]
	}
	number := func(key string) int64 {
		n, _ := strconv.ParseInt(first[key], 10, 64) // 0 fails all checks
		return n
	}
	return report{
		owner:         owner{first["STACK"], first["STACK_ID"], first["NODE"], first["MACHINE"]},
		applied:       Applied{Network: first[partNetwork], Images: first[partImages], Node: first[partNode]},
		system:        first["system"],
		processor:     first["processor"],
		hardware:      first["hardware"],
		clock:         time.Unix(number("time"), 0),
		memory:        stacks.Size(number("memory")) * stacks.KiB,
		freeDisk:      stacks.Size(number("disk")) * stacks.KiB,
		hasSystemd:    slices.Contains(all["has"], "systemd"),
		hasUFW:        slices.Contains(all["has"], "ufw"),
		hasContainers: slices.Contains(all["has"], "containers"),
		rivals:        all["rival"],
		droppingTable: first["drops"],
		leftovers:     all["leftover"],
		routes:        all["route"],
		rules:         all["rule"],
		listeners:     parseListeners(all),
	}
}

func (r report) away() bool { return errors.Is(r.err, shell.ErrUnreachable) }

// runs reports whether the machine has this installation.
func (r report) runs(stackID string, s Server) bool {
	return r.owner.stackID == stackID && r.owner.node == s.Name && r.owner.machine == s.Machine
}
