// Package secrettext says which texts of a deployment no output may show.
//
// A service's environment and files only have placeholders. Its other keys, such as its command, contain the values of
// variables. The devctl that reads the Compose files lists the secret ones in api.Service.SecretTexts. So the deployment
// still knows an old value when no machine has the variable any more.
//
// Placeholders also stand for plain settings, so SecretTexts lists those that are known to stand for secrets too.
package secrettext

import (
	"encoding/json"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/base/lists"
	"devctl/internal/base/redact"
)

// Of returns the secrets that services contain as plain text.
func Of(services ...api.Service) (texts []string) {
	for _, s := range services {
		texts = append(texts, Plain(s.SecretTexts)...)
	}
	return texts
}

// Plain returns secret texts without the placeholders among them.
func Plain(texts []string) []string {
	return lists.Filter(texts, func(text string) bool {
		_, isPlaceholder := secretref.Name(text)
		return !isPlaceholder
	})
}

// OfComparison returns the secret texts in a comparison of running services with wanted ones. read are the wanted
// services whose Compose files this machine has read.
//
// An older devctl has listed no secret texts. Each word of its services may then be a secret, unless the files still have it.
func OfComparison(running, wanted, read []api.Service) []string {
	known := map[string]bool{}
	for _, s := range read {
		for _, word := range words(s) {
			known[word] = true
		}
	}

	texts := Of(slices.Concat(running, wanted)...)
	for _, s := range running {
		if s.SecretTexts != nil {
			continue
		}
		for _, word := range words(s) {
			if !known[word] && redact.LikePassword(word) {
				texts = append(texts, word)
			}
		}
	}
	return texts
}

// words returns the words of the keys that only the service's container or its check gets.
func words(s api.Service) []string {
	own := api.Service{
		Entrypoint: s.Entrypoint, Command: s.Command, Health: s.Health, Labels: s.Labels, User: s.User, WorkingDir: s.WorkingDir,
	}
	texts := values(own)
	if s.Check != nil {
		texts = append(texts, s.Check.Path, s.Check.Expect)
	}
	return strings.Fields(strings.Join(texts, " "))
}

// In returns the secrets that are in a service as plain text, sorted. It also searches more texts, such as its ports.
func In(s api.Service, secrets redact.Mask, more []string) []string {
	s.SecretTexts = nil
	texts := values(s)
	for name := range s.Labels {
		texts = append(texts, name)
	}
	for name := range s.Environment {
		texts = append(texts, name)
	}
	for name := range s.Network.Hosts {
		texts = append(texts, name)
	}
	for name := range s.Network.Links {
		texts = append(texts, name)
	}

	var found []string
	for _, text := range append(texts, more...) {
		found = append(found, secrets.Find(text)...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// values returns the texts in the JSON of a service, without its keys. So it cannot miss a new field.
func values(s api.Service) []string {
	encoded, _ := json.Marshal(s) // it is plain data
	return appendTexts(nil, encoded)
}

func appendTexts(texts []string, value json.RawMessage) []string {
	var fields map[string]json.RawMessage
	var items []json.RawMessage
	var text string
	switch {
	case json.Unmarshal(value, &fields) == nil:
		for _, field := range fields {
			texts = appendTexts(texts, field)
		}
	case json.Unmarshal(value, &items) == nil:
		for _, item := range items {
			texts = appendTexts(texts, item)
		}
	case json.Unmarshal(value, &text) == nil:
		texts = append(texts, text)
	}
	return texts
}
