package controller

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
)

// changesBetween returns what a release does to the services before it.
func changesBetween(before, after []api.Service) (out []api.ServiceChange) {
	old, now := api.Deployment{Services: before}, api.Deployment{Services: after}
	for _, name := range differingKeys(versionsOf(before), versionsOf(after)) {
		switch a, b := old.Service(name), now.Service(name); {
		case a == nil:
			out = append(out, api.ServiceChange{Service: name, Action: "adds", Details: []string{"image: " + b.Outline().Image}})
		case b == nil:
			out = append(out, api.ServiceChange{Service: name, Action: "removes"})
		default:
			out = append(out, api.ServiceChange{Service: name, Action: "changes", Details: differences(*a, *b)})
		}
	}
	return out
}

// differences names the settings in which two versions of a service differ. Viewers read them, and even a command or a label may
// contain a password. So only the settings that are listed here show their values.
func differences(a, b api.Service) (out []string) {
	for _, field := range differingKeys(fieldsOf(a), fieldsOf(b)) {
		switch field {
		case "origin", "control", "archive": // no Compose file has them
		case "image":
			if from, to := a.Outline().Image, b.Outline().Image; from != to {
				out = append(out, fmt.Sprintf("image: %s → %s", from, to))
			} else {
				out = append(out, "image: another version of "+to)
			}
		case "instances":
			out = append(out, fmt.Sprintf("instances: %d → %d", a.Instances, b.Instances))
		case "environment":
			out = append(out, "environment: "+strings.Join(differingKeys(a.Environment, b.Environment), ", "))
		default:
			out = append(out, field)
		}
	}
	return out
}

// fieldsOf returns the JSON of each field of a service, by its name.
func fieldsOf(s api.Service) map[string]string {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal([]byte(encode(s)), &fields) // it is an object
	out := map[string]string{}
	for name, value := range fields {
		out[name] = string(value)
	}
	return out
}

// differingKeys returns the keys that have another value in each map, or that only one has, sorted.
func differingKeys(a, b map[string]string) (out []string) {
	for key, value := range a {
		if other, found := b[key]; !found || other != value {
			out = append(out, key)
		}
	}
	for key := range b {
		if _, found := a[key]; !found {
			out = append(out, key)
		}
	}
	slices.Sort(out)
	return out
}
