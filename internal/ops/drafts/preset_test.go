package drafts

import (
	"fmt"
	"testing"

	"devctl/stacks"
)

func TestPresets(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	parts := []AppPart{{Files: []string{dir + "/compose.yaml"}}}
	for i, c := range []struct {
		from   string
		preset Preset
		app    App
		want   string
	}{
		{"aws", "", App{Parts: parts, Postgres: true}, "1+1+1 t3.small in 1"},
		{"s0", PresetHA, App{}, "3+2+3 t3.small in 3"},
		{"s1", "", App{}, "3+2+3 t3.small in 3"},
		{"s1", PresetSmall, App{}, "1+1+1 t3.small in 1"},
		{"aws", "", App{Parts: parts}, "1+1+0 t3.medium in 1"},
		{"aws", "", App{Parts: parts, Redis: true}, "3+2+3 t3.medium in 3"},
		{"aws", PresetSmall, App{Parts: parts, Redis: true}, "1+1+3 t3.medium in 3"},
		{"digitalocean", PresetSmall, App{}, "1+1+1 s-1vcpu-2gb in 1"},
		{"digitalocean", PresetHA, App{Parts: parts, Volumes: true}, "3+2+3 s-2vcpu-4gb in 1"},
		{"local", PresetHA, App{Parts: parts}, "3+2+0  in 3"},
		{"aws", "huge", App{}, `unknown size "huge": use small or ha`},
	} {
		project, err := stacks.FindProject(dir)
		if err != nil {
			t.Fatal(err)
		}
		d, err := New(project, Request{Dir: dir, Stack: fmt.Sprint("s", i), From: c.from, Preset: c.preset, App: c.app})
		if err == nil {
			err = d.Write()
		}
		got := fmt.Sprint(err)
		if err == nil {
			n, zones := d.Spec.Nodes, len(d.Spec.Network.Zones)
			got = fmt.Sprintf("%d+%d+%d %s in %d", n.Main.Count, n.Worker.Min, n.Data.Count, n.Data.MachineType, zones)
		}
		if got != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}
