package controller

import (
	"fmt"
	"strings"
	"time"

	"devctl/api"
)

// maxSystemDays is about four stable releases of Fedora CoreOS.
const maxSystemDays = 60

// systemAgeProblems warns of machines that lack security updates. A release has its date, as in 44.20260802.3.1.
func systemAgeProblems(nodes []api.NodeRecord, now time.Time) []string {
	old, oldest := 0, 0
	for _, n := range nodes {
		_, rest, _ := strings.Cut(n.OS, ".")
		day, _, _ := strings.Cut(rest, ".")
		built, err := time.Parse("20060102", day)
		if days := int(now.Sub(built).Hours() / 24); err == nil && days > maxSystemDays {
			old++
			oldest = max(oldest, days)
		}
	}
	if old == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Fedora CoreOS is up to %d days old on %d of %d nodes; for security updates, run "+
		"`devctl outdated --update`, `devctl up` and `devctl roll`", oldest, old, len(nodes))}
}
