package units

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
)

// admission returns the command that lets a new container take clients from the other instances.
func admission(s api.Service, address string, reach api.Instance) Command {
	open := nft + " delete " + unready(reach.ReadyPorts)
	switch {
	case s.Check != nil: // the unit is active at once, and the agent reports the check
		check := *s.Check
		check.Port = reach.Ports[check.Port]
		await := "await-url"
		args := []string{check.URL(address), check.Expect}
		if check.Host != "" {
			await = "await-visit"
			args = append(args, check.Host)
		}
		script := `{ "$$0" ` + await + ` "$$@"; ` + open + `; } &`
		return append(shell(script, api.Daemon), quotedAll(args)...)
	case s.Health != nil:
		return Command{open}
	}

	var addresses []string
	for _, port := range slices.Sorted(maps.Values(reach.Ports)) {
		addresses = append(addresses, fmt.Sprint(address, ":", port))
	}
	return Command{api.Daemon, "await-port", strings.Join(addresses, ",")}
}
