package localcloud

import (
	"regexp"
	"slices"
	"strings"
)

// boot is what a node's console shows about its boot. Asking every node with a command would take longer than the boot
// itself.
type boot struct {
	up     []string // started units and reached targets
	failed bool     // a unit or target failed
	gaveUp bool     // the node image's first process could not start systemd
}

// bootFailure is the start of the message that the node image's first process prints when it gives up.
const bootFailure = "devctl-boot: "

// systemd's report of a job with StatusUnitFormat=name (man systemd-system.conf), without terminal codes:
//
//	[  OK  ] Started devctl-agent.service
//	[  OK  ] Reached target multi-user.target
//	[FAILED] Failed to start etcd.service
var (
	escape = regexp.MustCompile(`\x1b(?:\[[0-9;?]*)?[A-Za-z]|\r`)
	report = regexp.MustCompile(`^\[ {0,2}([A-Z]+) {0,2}\] (?:Started|Reached target) (\S+?)\.?$`)
)

// read processes one line of the console.
func (b *boot) read(line string) {
	line = escape.ReplaceAllString(line, "")
	if match := report.FindStringSubmatch(line); match != nil && match[1] == "OK" {
		b.up = append(b.up, match[2])
	}
	b.failed = b.failed || strings.HasPrefix(line, "[FAILED]") || strings.HasPrefix(line, "[DEPEND]")
	b.gaveUp = b.gaveUp || strings.HasPrefix(line, bootFailure)
}

func (b *boot) reached(target string) bool { return slices.Contains(b.up, target) }

// started reports whether all units were started and nothing failed. If it is false, the console does not show the
// reason, nor whether a failed unit has started since.
func (b *boot) started(units []string) bool {
	return !b.failed && !slices.ContainsFunc(units, func(unit string) bool { return !slices.Contains(b.up, unit) })
}
