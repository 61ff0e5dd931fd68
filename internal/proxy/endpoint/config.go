package endpoint

import (
	"fmt"
	"path"

	"devctl/api"
	"devctl/api/facts"
)

// Unit is the unit that runs `devctld endpoint`.
const Unit = "devctl-endpoint.service"

// These are the files of the unit.
var (
	EnvFile   = path.Join(api.ServicesDir, Unit, "endpoint.env")
	TokenFile = path.Join(api.ServicesDir, Unit, "token")
)

// These are the keys of EnvFile.
const (
	KeyAddress    = "DEVCTL_ENDPOINT"
	KeyAllocation = "DEVCTL_ALLOCATION"
	KeyStatsPort  = "DEVCTL_STATS_PORT"
)

// Claim is what a cloud needs to move the address to a machine.
type Claim struct {
	Address    string
	Allocation string // ID of the address, if it has one
	Machine    string // ID
	Token      string // for the cloud's API, if the machine needs one
}

// Files returns the files that the unit reads. A machine without permissions of its own needs a token.
func Files(ep api.EndpointSpec, statsPort int) []api.File {
	env := fmt.Sprintf("%s=%s\n%s=%d\n", KeyAddress, ep.Address, KeyStatsPort, statsPort)
	token := facts.Of(ep.Platform).EndpointToken
	if token == "" {
		return []api.File{{Path: EnvFile, Mode: 0o644, Content: env + KeyAllocation + "=" + ep.Allocation + "\n"}}
	}
	return []api.File{
		{Path: EnvFile, Mode: 0o644, Content: env},
		{Path: TokenFile, Mode: 0o600, Content: "${secret:" + token + "}"},
	}
}
