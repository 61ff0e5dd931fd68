package sso

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"

	"devctl/api"
)

const (
	flowTime = 2 * loginTime
	// maxFlows limits what a session remembers of its browser's flows.
	maxFlows = 32
	// flowIDLength is the part of a flow's hash that tells it from the others.
	flowIDLength = 16
)

// flow returns the browser's flowCookie, or "".
func (v visit) flow() string {
	cookie, err := v.r.Cookie(flowCookie)
	if err != nil {
		return ""
	}
	return cookie.Value
}

// startFlow sets the flowCookie and returns its hash. All tabs share one. If several start together, the last one wins.
func (v visit) startFlow() string {
	flow := cmp.Or(v.flow(), rand.Text())
	v.setCookie(flowCookie, flow, flowTime)
	return api.HashOf(flow)
}

// startProviderFlow is startFlow for the way to the provider, which a tab cannot simply start again. So it also sets a
// copy of the cookie under a name that other tabs do not overwrite.
func (v visit) startProviderFlow() string {
	flow := cmp.Or(v.flow(), rand.Text())
	hash := api.HashOf(flow)
	v.setCookie(flowCookie, flow, flowTime)
	v.setCookie(flowCookie+"-"+hash[:flowIDLength], flow, flowTime)
	return hash
}

// flows returns the hashes of the browser's flowCookie and of its copies.
func (v visit) flows() (hashes []string) {
	for _, cookie := range v.r.Cookies() {
		if strings.HasPrefix(cookie.Name, flowCookie) && cookie.Value != "" {
			hashes = append(hashes, api.HashOf(cookie.Value))
		}
	}
	return hashes
}

// flowIDs returns the flows in the form that a session stores.
func (v visit) flowIDs() (ids []string) {
	for _, hash := range v.flows() {
		if id := hash[:flowIDLength]; len(ids) < maxFlows && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// continues reports whether a step is the next one of this browser.
func (v visit) continues(s step) bool {
	return slices.Contains(v.flows(), s.Flow) && v.Now.Before(s.Expires)
}
