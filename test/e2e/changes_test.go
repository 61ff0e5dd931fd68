package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"devctl/api"
	"devctl/test/program"
	"devctl/test/size"
)

// TestChanges previews changes of a running stack and applies a saved plan. It checks that up refuses an outdated plan. Then
// it changes the number of main nodes.
func TestChanges(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2eprev", "198.18.76.0/24")
	s.must(t, "up", "--yes")
	writeAndReadBack(t, s.client(t), "before")
	before, secrets := s.complete(t), s.secrets(t)

	t.Run("changes in config files", func(t *testing.T) {
		s.editSpec(t, "maxmemory: 64MiB", "maxmemory: 65MiB")
		s.editSpec(t, "statsPort: 7020", "statsPort: 7021")
		previewed(t, s, secrets, "- maxmemory 67108864", "+ maxmemory 68157440",
			"-     bind :7020", "+     bind :7021", // HAProxy
			`-     script "/usr/local/bin/check-haproxy 7020 198.18.76.10"`, `+     script "/usr/local/bin/check-haproxy 7021 198.18.76.10"`, // keepalived
			"users notice a short pause", "only the deployment changes")
	})
	t.Run("what was approved is what runs", func(t *testing.T) {
		plan := filepath.Join(s.dir, "plan.json")
		s.must(t, "preview", "--save-plan", plan)
		s.must(t, "up", "--plan", plan)
		sameMachines(t, before, s.healthy(t, 8))
		if r := s.run(t, "preview", "--detailed-exitcode"); r.code != 0 {
			t.Errorf("preview --detailed-exitcode: exit %d after the plan was carried out\n%s", r.code, r.stdout)
		}
		// The plan is outdated, because it has already been applied.
		r := s.run(t, "up", "--plan", plan)
		if want := "the plan would put haproxy.service on worker-1, which is no longer needed"; r.code != 1 || !strings.Contains(r.stderr, want) {
			t.Errorf("the same plan again: exit %d, want %q:\n%s", r.code, want, r.stderr)
		}
	})
	t.Run("what has moved on", func(t *testing.T) { movedOn(t, s, secrets) })
	s.step(t, "more main nodes, then fewer", func(t *testing.T, s *stack) { moreMains(t, s, secrets) })
	if soaking() { // TestUpgrade checks the same roll
		s.step(t, "all nodes, one by one", replaceAll)
	}
}

// previewed checks that the preview of a change contains these texts and no secrets.
func previewed(t *testing.T, s *stack, secrets *needles, texts ...string) {
	t.Helper()
	for _, format := range []string{"text", "markdown", "json"} {
		r := s.run(t, "preview", "--detailed-exitcode", "-o", format)
		if r.code != 2 {
			t.Errorf("preview -o %s: exit %d, want 2\n%s", format, r.code, r.stderr)
		}
		if format == "json" && !json.Valid([]byte(r.stdout)) {
			t.Errorf("preview -o json is not valid JSON:\n%s", r.stdout)
		}
		for _, text := range texts {
			if format == "text" && !strings.Contains(r.stdout, text) {
				t.Errorf("the preview does not say %q:\n%s", text, r.stdout)
			}
		}
		if found := secrets.in([]byte(r.stdout + r.stderr)); len(found) > 0 {
			t.Errorf("preview -o %s shows %q", format, found)
		}
	}
}

// movedOn saves a plan, and then changes the spec, the program, the plan file and the state. up must refuse the plan
// each time.
func movedOn(t *testing.T, s *stack, secrets *needles) {
	plan := filepath.Join(s.dir, "plan.json")
	refused := func(t *testing.T, file string, wants ...string) {
		t.Helper()
		r := s.run(t, "up", "--plan", file)
		if r.code != 1 {
			t.Errorf("exit %d, want 1:\n%s", r.code, r.stderr)
		}
		for _, want := range append(wants, "next: ") {
			if !strings.Contains(r.stderr, want) {
				t.Errorf("it does not say %q:\n%s", want, r.stderr)
			}
		}
		if found := secrets.in([]byte(r.stdout + r.stderr)); len(found) > 0 {
			t.Errorf("it shows %q", found)
		}
	}
	now := s.complete(t)
	spec := s.read(t, s.specFile())
	s.editSpec(t, "maxmemory: 65MiB", "maxmemory: 66MiB")
	approved := s.read(t, s.specFile())
	s.must(t, "preview", "--save-plan", plan)
	text, err := os.ReadFile(plan)
	if err != nil {
		t.Fatal(err)
	}
	if found := secrets.in(text); len(found) > 0 {
		t.Errorf("the plan holds %q", found)
	}

	t.Run("spec", func(t *testing.T) {
		s.editSpec(t, "maxmemory: 66MiB", "maxmemory: 67MiB")
		refused(t, plan, `spec: devctl:redis.maxmemory was "66MiB" in the plan, is "67MiB"`)
		s.write(t, s.specFile(), approved)
	})
	t.Run("program", func(t *testing.T) {
		// Use the same programs, but add one byte to devctld.
		bin := t.TempDir()
		programs, err := os.ReadDir(filepath.Dir(s.binary))
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range programs {
			file := filepath.Join(filepath.Dir(s.binary), p.Name())
			if info, err := os.Stat(file); err == nil && info.IsDir() { // other releases and platforms
				continue
			}
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if p.Name() == "devctld" {
				data = append(data, 0)
			}
			if err := program.Write(filepath.Join(bin, p.Name()), string(data)); err != nil {
				t.Fatal(err)
			}
		}
		s.env = append(s.env, "DEVCTL_BIN_DIR="+bin)
		refused(t, plan, "program: artifacts was devctl-artifacts-")
		s.env = s.env[:len(s.env)-1]
	})
	t.Run("the plan itself", func(t *testing.T) {
		broken := filepath.Join(s.dir, "broken.json")
		for name, tc := range map[string]struct{ from, to, want string }{
			"cut off":       {string(text[len(text)/2:]), "", "nothing was changed: "},
			"another stack": {`"stack": "e2eprev"`, `"stack": "prod"`, "is damaged or was edited"},
		} {
			if changed := strings.Replace(string(text), tc.from, tc.to, 1); changed == string(text) {
				t.Fatalf("%s: the plan has no %s", name, tc.from)
			} else if err := os.WriteFile(broken, []byte(changed), 0o600); err != nil {
				t.Fatal(err)
			}
			refused(t, broken, tc.want)
		}
	})
	t.Run("state", func(t *testing.T) {
		size.Repeat(t, "an earlier step refuses an outdated plan, and TestPrimaryLost removes a data node")
		s.write(t, s.specFile(), strings.Replace(spec, "count: 3                 # Redis", "count: 4                 # Redis", 1))
		s.must(t, "up", "--yes")
		s.write(t, s.specFile(), approved)
		refused(t, plan, "state: ", "data nodes")
		s.write(t, s.specFile(), spec)
		if r := s.run(t, "up", "--yes"); r.code != 1 || !strings.Contains(r.stderr, "data-4 is deleted") {
			t.Errorf("up takes a data node away: exit %d\n%s", r.code, r.stderr)
		}
		s.must(t, "up", "--yes", "--allow-replace", "data-4")
	})
	s.write(t, s.specFile(), spec)
	sameMachines(t, now, s.healthy(t, 8))
}

// moreMains increases the main nodes to five, with an interruption and a failure, and then reduces them to three.
func moreMains(t *testing.T, s *stack, secrets *needles) {
	spec := s.read(t, s.specFile())
	before := s.complete(t)
	s.editSpec(t, "count: 3                 # odd", "count: 5                 # odd")
	previewed(t, s, secrets, "+ main-4, main-5 are created", "± main-1, main-2, main-3 are replaced one by one by devctl: configuration",
		"+ DEVCTL_MAINS=main-1=198.18.76.11,main-2=198.18.76.12,main-3=198.18.76.13,main-4=198.18.76.14,main-5=198.18.76.15")

	p := s.start(t, "up", "--yes", "--verbose")
	p.until("main-4 is there", func() bool { return strings.Contains(p.said.String(), "main-4: ready") })
	p.signal(syscall.SIGINT)
	p.end(130, "next: ")
	s.waitStatus(t, "main-4 is part of the stack", func(st api.Status) error {
		if st.Etcd.Healthy < 4 {
			return fmt.Errorf("etcd is %+v", st.Etcd)
		}
		return nil
	})
	if r := s.must(t, "status"); !strings.Contains(r.stdout, "run an older machine configuration than the stack's: ") || !strings.Contains(r.stdout, "main-3") {
		t.Errorf("status does not say that nodes are outdated:\n%s", r.stdout)
	}

	s.rollWithObstacle(t, "main-2", "main-3")
	five := s.waitStatus(t, "there are five main nodes", func(st api.Status) error {
		if !st.Healthy || st.Etcd.Members != 5 || st.Etcd.Healthy != 5 {
			return fmt.Errorf("healthy %v, etcd %+v", st.Healthy, st.Etcd)
		}
		return nil
	})
	for _, n := range before.Nodes { // other nodes only know the first mains, and every quorum includes one of these
		if n.Role != api.RoleMain && node(t, five, n.Name).ID != n.ID {
			t.Errorf("%s was replaced for a main node more", n.Name)
		}
	}

	s.write(t, s.specFile(), spec)
	if r := s.run(t, "up", "--yes"); r.code != 1 || !strings.Contains(r.stderr, "main-4 is deleted\n  main-5 is deleted") {
		t.Errorf("up takes main nodes away: exit %d\n%s", r.code, r.stderr)
	}
	s.must(t, "up", "--yes", "--allow-replace", "main-4,main-5")
	s.healthy(t, 8)
}
