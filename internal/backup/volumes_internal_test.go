package backup

import (
	"strings"
	"testing"
)

func TestKeepVolumes(t *testing.T) {
	t.Parallel()
	with := func(name, volume string, needs ...string) Info {
		return Info{Name: name, Volumes: []Volume{{Name: volume, Needs: needs}}}
	}
	all := []Info{{Name: "7"}, with("6", "db", "5"), with("5", "db"), with("4", "db", "3"), with("3", "db"), with("2", "gone"), with("1", "gone")}
	for kept, want := range map[string]string{"7": "7652", "4": "65432", "3": "6532"} {
		stays := map[string]bool{kept: true}
		keepVolumes(all, stays)
		for _, i := range all {
			if stays[i.Name] != strings.Contains(want, i.Name) {
				t.Errorf("with backup %s, these stay: %v, want %s", kept, stays, want)
			}
		}
	}
}
