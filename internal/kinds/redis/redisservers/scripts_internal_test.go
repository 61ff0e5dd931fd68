package redisservers

import (
	"encoding/json"
	"testing"

	"devctl/api"
)

func TestOnlyOlderStacksAllowScriptsByDefault(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		isNew         bool
		setting       string
		allows, notes bool
	}{
		{isNew: true},
		{isNew: true, setting: "true", allows: true},
		{allows: true, notes: true},
		{setting: "true", allows: true},
		{setting: "false"},
	} {
		d := api.Deployment{Page: &api.PageSpec{Port: 8080}}
		if tc.setting != "" {
			d.Settings = map[string]json.RawMessage{settingScripts: []byte(tc.setting)}
		}
		all := List{NoScripts: tc.isNew}
		if allows, notes := allowsScripts(d, all), pageNotes(&d, all); allows != tc.allows || len(notes) > 0 != tc.notes {
			t.Errorf("%+v: it allows them: %v, and notes %q", tc, allows, notes)
		}
	}
}
