package stacks

import (
	"slices"
	"strings"
)

// Placeholders in the examples for clouds.
const (
	exampleDomain  = "example.com"
	exampleAdmins  = "192.0.2.0/24"
	exampleClients = "203.0.113.0/24"
)

// isExampleKey reports whether an SSH key is in one of the examples, with any comment.
func isExampleKey(line string) bool {
	return slices.ContainsFunc(Providers(), func(provider string) bool {
		_, text, _ := exampleOf(provider) // they are built in
		words := strings.Fields(line)
		return len(words) > 1 && strings.Contains(string(text), " "+words[1]+" ")
	})
}

// ExampleValues returns the placeholders that would lock the owner out of a cloud stack, or let a stranger in.
func (s *Spec) ExampleValues() (out []Problem) {
	if s.Servers.hasExample() {
		return []Problem{s.source.problem(serversPath, "", "has the example's server: write your own")}
	}
	for _, value := range []struct {
		path, message string
		found         bool
	}{
		{"devctl:endpoint.clientCidrs", "has the example's range: write those of your clients",
			slices.Contains(s.Endpoint.ClientCIDRs, exampleClients)},
		{"devctl:adminCidrs", "has the example's range: write your public address, with /32",
			slices.Contains(s.AdminCIDRs, exampleAdmins)},
		{"devctl:sshKeys", "has the example's key: write your public key", slices.ContainsFunc(s.SSHKeys, isExampleKey)},
	} {
		if value.found && s.Facts().Rented {
			out = append(out, s.source.problem(value.path, "", value.message))
		}
	}
	return out
}

func (s *Spec) exampleDomain() []Problem {
	if !s.Facts().Remote || s.Domain != s.Stack+"."+exampleDomain {
		return nil
	}
	return []Problem{s.source.problem("devctl:domain", "", "is the example's domain: write one that you own")}
}

// Risks returns warnings about a valid spec: placeholders, the variables of a laptop, a state
// that expires, and machines with too little memory. Call Publish first.
func (s *Spec) Risks() []Problem {
	return slices.Concat(s.exampleDomain(), s.ExampleValues(), s.envFileWarnings(),
		s.StateAmongBackups(), s.smallMachines())
}
