package haproxy

import (
	"devctl/api"
)

// ChallengePath is the start of the paths of ACME's challenges. A token follows it.
const ChallengePath = "/.well-known/acme-challenge/"

var (
	// TokensFile has the patterns of Challenges.Tokens.
	TokensFile    = ServicesProxy.file("challenge-tokens.acl")
	challengeFile = ServicesProxy.file("challenge.txt")
)

// Challenges are the challenges of an ACME server that the front answers. Others reach the services, which may order
// their own certificates. The zero value answers none.
type Challenges struct {
	Thumbprint string // placeholder of that of the ACME account
	Tokens     string // placeholder of one token on each line
}

func (c Challenges) files() []api.File {
	if c.Thumbprint == "" {
		return nil
	}
	return []api.File{
		{Path: challengeFile, Mode: 0o444, Content: "%[path,field(4,/)]." + c.Thumbprint}, // RFC 8555, section 8.3
		{Path: TokensFile, Mode: 0o444, Content: c.Tokens + "\n"},
	}
}

// rule applies to both ports and to all hosts, because a CDN may redirect a challenge.
func (c Challenges) rule() string {
	if c.Thumbprint == "" {
		return ""
	}
	return "    http-request return status 200 content-type text/plain lf-file " + challengeFile +
		" if { path_beg " + ChallengePath + " } { path,field(4,/,0) -m str -f " + TokensFile + " }\n"
}
