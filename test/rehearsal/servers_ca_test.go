package rehearsal

import (
	"strings"

	"devctl/api"
)

// rotateCA follows docs/guides/rotate.md.
func (s *shop) rotateCA() {
	trusted := func() string {
		out, err := ask[struct{ CA string }](s.Lab, "outputs", "-s", "prod")
		s.Check(err)
		return strings.TrimSpace(out.CA)
	}

	old := trusted()
	if said := s.must("ca", "rotate"); strings.Contains(said, "--finish") {
		s.mustFollow(said, "ca rotate --finish")
	}
	if s.wiki != nil {
		s.wiki.grantAccess()
	}

	now := trusted()
	if now == old || strings.Count(now, "BEGIN CERTIFICATE") != 1 {
		s.T.Errorf("the stack does not trust only a new CA:\n%s", now)
	}
	for name, server := range s.nodes {
		if s.Sh(server, "cat "+api.PKIDir+"/ca.crt") != now {
			s.T.Errorf("%s trusts another CA", name)
		}
	}
	s.must("backup", "create")
}
