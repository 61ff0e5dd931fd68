package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Checkout says how new the files of a deployment are, so that older ones do not undo it.
type Checkout struct {
	Commit Commit `json:"commit,omitzero"`
	// Secrets says when each secret variable was set. The controllers only keep the newest ones.
	Secrets map[string]time.Time `json:"secrets,omitempty"`
	// VariableFiles are the files with plain variables that it has, from the folder of its first Compose file.
	VariableFiles []string `json:"variableFiles,omitempty"`
	// Colleague is the Caller that has deployed it. The controllers leave it out if that one asks.
	Colleague string `json:"colleague,omitempty"`
}

// The limits keep a checkout within the URL of a request. Files that lack any change nearly always lack the last ones.
const (
	maxCheckoutSecrets = 50
	maxSecretName      = 128
	maxVariableFiles   = 20
	maxFileName        = 256
)

// CheckoutIn returns the checkout in the query of a deployment, or nil if the request was not read from files.
func CheckoutIn(query url.Values) *Checkout {
	if !query.Has("checkout") {
		return nil
	}

	commit, _ := url.ParseQuery(query.Get("checkout")) // a damaged one is unknown
	checkout := &Checkout{Commit: CommitIn(commit)}
	for _, text := range query["secret"] {
		name, seconds, _ := strings.Cut(text, "@")
		set := parseSeconds(seconds)
		if set.IsZero() || len(name) > maxSecretName || len(checkout.Secrets) == maxCheckoutSecrets {
			continue
		}
		if checkout.Secrets == nil {
			checkout.Secrets = map[string]time.Time{}
		}
		checkout.Secrets[name] = set
	}
	for _, file := range query["variables"] {
		if len(file) <= maxFileName && len(checkout.VariableFiles) < maxVariableFiles {
			checkout.VariableFiles = append(checkout.VariableFiles, file)
		}
	}
	return checkout
}

func (c *Checkout) addTo(query url.Values) {
	if c == nil {
		return
	}
	commit := url.Values{}
	c.Commit.addTo(commit)
	query.Set("checkout", commit.Encode())

	newestFirst := func(a, b string) int { return cmp.Or(c.Secrets[b].Compare(c.Secrets[a]), cmp.Compare(a, b)) }
	names := slices.SortedFunc(maps.Keys(c.Secrets), newestFirst)
	for _, name := range names[:min(len(names), maxCheckoutSecrets)] {
		query.Add("secret", fmt.Sprint(name, "@", c.Secrets[name].Unix()))
	}
	for _, file := range c.VariableFiles {
		query.Add("variables", file)
	}
}

// parseSeconds returns the time with a Unix timestamp. It is zero for any other text, and for a year that JSON cannot have.
func parseSeconds(text string) time.Time {
	seconds, err := strconv.ParseUint(text, 10, 36)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(int64(seconds), 0).UTC()
}
