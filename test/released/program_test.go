package released

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/components/local"
	"devctl/images"
	"devctl/internal/clouds/provider"
	"devctl/internal/engine"
	"devctl/internal/ops/planfile"
	"devctl/stacks"
	"devctl/test/program"
	"devctl/test/size"
)

// TestLocalProgram runs today's program on released states. The older ones have no components.
func TestLocalProgram(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	const lastWithoutComponents = "f13d7ef7"
	eachRelease(t, "", func(t *testing.T, dir string) {
		if releaseOf(t) != lastWithoutComponents {
			size.Repeat(t, "another release has the same test")
		}
		bin, file := filepath.Dir(program.Built(t, "pulumi")), dir+"/Pulumi.released.yaml"
		set, err := images.Load(os.DirFS(bin), nil)
		check(t, err)
		port, _, err := provider.Serve(t.Context(), provider.Options{Cloud: provider.Paper{}, Images: set})
		check(t, err)
		plan, err := planfile.Read(dir + "/plan.json")
		check(t, err)
		// run checks what happens to the resources of the released plan, apart from updates. Each version has its own image.
		run := func(up bool, only string, want ...string) {
			t.Helper()
			spec, err := stacks.Parse(file, read(t, file), stack)
			check(t, err)
			s, err := engine.Open(t.Context(), engine.Options{Project: "devctl", Stack: stack, Home: dir + "/home", BinDir: bin, Only: only,
				Providers: map[string]int{provider.Name: port}, Program: stacks.Program(spec, local.New(set), set.Etcd(), nil)})
			check(t, err)
			do := s.Preview
			if up {
				do = s.Up
			}
			var got []string
			_, err = do(t.Context(), func(e engine.Event) {
				_, known := plan.State[e.URN]
				switch {
				case e.Kind != engine.KindPlanned && e.Kind != engine.KindFinished:
				case !known && e.Type != "devctl:pki:Password": // the first release had fewer
					t.Errorf("%s is not in the released plan", e.URN)
				case known && e.Name != "image" && !slices.Contains([]engine.Op{engine.OpSame, engine.OpUpdate, engine.OpDeleteReplaced}, e.Op):
					got = append(got, string(e.Op)+" "+e.Name)
				}
			})
			check(t, err)
			slices.Sort(got)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("operations (-want +got):\n%s", diff)
			}
		}
		run(false, "")
		run(true, "**devctl:pki:Password::*") // as `secrets rotate` does
		run(true, "**NodeGroup::main")        // as a restore of etcd does
		edit(t, file, "198.18.164.0", "198.18.165.0")
		for _, up := range []bool{false, true} {
			run(up, "", "replace data", "replace main", "replace network", "replace worker")
		}
	})
}
