package clouds

import (
	"slices"

	"devctl/components"
	"devctl/internal/engine"
	"devctl/internal/ops/stackstate"
	"devctl/internal/pki"
	"devctl/stacks"
)

// rotates stores the first phase of a rotation, as `devctl ca rotate` does. The next update must upload new key files, and cause
// the given operations for machines. The stack must keep its ID, and so its tags.
func (s *stack) rotates(v setting, machines ...string) {
	s.t.Helper()
	outputs, err := s.open(v).Outputs(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	v.authority.Advance = pki.Bundle(outputs["caCert"].Value.(string)).Fingerprint()
	s.options.Only = "**" + components.AuthorityType + "::*"
	s.does("a new authority", up, v, "update Authority authority: caCert")
	s.options.Only = ""
	spec := s.spec(v)
	if err := stackstate.CompleteSpec(s.t.Context(), func() (*engine.Stack, error) { return s.open(v), nil }, spec, nil); err != nil {
		s.t.Fatal(err)
	}
	v.authority = spec.Authority // the same request again must not start another phase
	object := map[string]string{stacks.ProviderAWS: "BucketObjectv2", stacks.ProviderDigitalOcean: "SpacesBucketObject"}[spec.Provider]
	s.plans("two authorities", v, slices.Concat(machines, each("update "+object+" %-secrets: content", "main", "worker", "data"))...)
}
