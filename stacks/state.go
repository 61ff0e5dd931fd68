package stacks

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"devctl/api/facts"
)

// InSpaces reports whether the state is in a bucket of DigitalOcean.
func (s State) InSpaces() bool {
	u, err := url.Parse(s.Backend)
	if err != nil || u.Scheme != "s3" {
		return false
	}
	return strings.HasSuffix(strings.TrimRight(u.Query().Get("endpoint"), "/"), ".digitaloceanspaces.com")
}

const stateBackendKey = "devctl:state.backend"

// UnsharedState returns a problem if the spec of a cloud stack leaves its state on one machine.
func (s *Spec) UnsharedState() []Problem {
	if !s.Facts().Rented || s.State.Backend != "" {
		return nil
	}
	region, own := s.Bucket()
	const text = "is missing, so only this machine would have the state: add the line `devctl:state: {backend: %q}`, " +
		"or name a directory with file://"
	url := BackendURL(s.Provider, region, BucketNextTo(own, "state"))
	return []Problem{s.source.problem(stateBackendKey, "", fmt.Sprintf(text, url))}
}

// StateAmongBackups returns a problem if the state is in the bucket for backups.
func (s *Spec) StateAmongBackups() []Problem {
	u, err := url.Parse(s.State.Backend)
	if err != nil || u.Scheme != "s3" || !strings.EqualFold(u.Host, s.Backups.Bucket) {
		return nil
	}
	stateStore, backupStore := storeDomain(u.Query().Get("endpoint")), storeDomain(s.Backups.Endpoint)
	if stateStore != "" && backupStore != "" && stateStore != backupStore {
		return nil
	}
	const text = "needs another bucket than the backups, because a rule deletes old files in %s: to move an existing state, " +
		"run `devctl stack export state.json -s %s`, change this key, and run `devctl stack import state.json -s %[2]s`"
	return []Problem{s.source.problem(stateBackendKey, "", fmt.Sprintf(text, s.Backups.Bucket, s.Stack))}
}

// storeDomain returns the last two labels of an endpoint's host, because one store has several hosts. It returns "" if
// the endpoint could lead to any store: it is an IP address, or it comes from the environment.
func storeDomain(endpoint string) string {
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	if _, err := netip.ParseAddr(host); err == nil {
		return ""
	}
	labels := strings.Split(host, ".")
	return strings.Join(labels[max(0, len(labels)-2):], ".")
}

// BackendURL returns the URL for the name of a bucket. It returns other values as they are.
func BackendURL(provider, region, state string) string {
	switch {
	case state == "" || strings.Contains(state, "://") || !facts.For(provider).Rented:
		return state
	case provider == ProviderDigitalOcean:
		return fmt.Sprintf("s3://%s?region=%s&endpoint=https://%[2]s.digitaloceanspaces.com", state, region)
	}
	return fmt.Sprintf("s3://%s?region=%s", state, region)
}
