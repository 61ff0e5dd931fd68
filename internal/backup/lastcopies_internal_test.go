package backup

import "testing"

func TestLastArchiveWithDataStays(t *testing.T) {
	filled := []Archive{{Name: "db"}}
	for name, c := range map[string]struct {
		latest Info
		stays  bool
	}{
		"empty":   {Info{Archives: []Archive{{Name: "db", Empty: true}}}, true},
		"missing": {Info{Missing: map[string]string{"db": "it is down"}}, true},
		"filled":  {Info{Archives: filled}, false},
		"removed": {Info{}, false},
	} {
		kept := lastCopies([]Info{c.latest, {Name: "old", Archives: filled}, {Name: "oldest", Archives: filled}}, 1)
		if kept["old"] != c.stays || kept["oldest"] {
			t.Errorf("latest archive is %s: kept %v, want old to be %t and no oldest", name, kept, c.stays)
		}
	}
}
