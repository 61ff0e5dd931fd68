package volumes_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops/opstest"
	"devctl/internal/ops/volumes"
)

var archive = strings.Repeat("x", 2048) + strings.Repeat("\x00", 1024)

func TestVolumes(t *testing.T) {
	t.Parallel()
	c := &opstest.Controllers{Assigned: api.Assigned{
		Assignments: []api.Assignment{
			{Node: "worker-2", Unit: "app-db-1.service", Service: "db", Instance: &api.Instance{Number: 1, Volumes: []string{"data"}}},
		},
		StackFacts: api.StackFacts{Volumes: map[string]string{"data": "worker-2"}},
	}}
	var ran []string
	var complaint error
	c.Jobs = func(_ context.Context, job volumebackups.Job, in io.Reader, out io.Writer) error {
		ran = append(ran, job.Node+" "+string(job.Step)+" "+job.Volumes[0].Name)
		if text, err := io.ReadAll(in); job.Step == volumebackups.Import && (err != nil || !strings.HasSuffix(string(text), archive)) {
			t.Errorf("the node gets %d bytes: %v", len(text), err)
		}
		_, err := io.WriteString(out, archive)
		return errors.Join(err, complaint)
	}
	stack, _ := opstest.StackOf(c)
	known, err := volumes.List(t.Context(), stack)
	if err != nil {
		t.Fatal(err)
	}
	dir, spec := t.TempDir(), opstest.Spec(t)
	file := filepath.Join(dir, "data.tar")
	if err := known.Copy(t.Context(), known.All[0], file); err != nil {
		t.Error(err)
	}
	if node, err := known.Restore(t.Context(), spec, nil, "new", file); err != nil || node != "worker-1" || c.Assigned.Volumes["new"] != node {
		t.Errorf("restored on %q: %v", node, err)
	}
	both := []api.Service{{Name: "db", Volumes: []api.Volume{{Name: "data"}, {Name: "log"}}}}
	if node, err := known.Restore(t.Context(), spec, both, "log", file); err != nil || node != "worker-2" {
		t.Errorf("the second volume of a service is restored on %q: %v", node, err)
	}
	c.Refuse = &api.Error{Status: http.StatusConflict} // then the worker must not keep the data
	if _, err := known.Restore(t.Context(), spec, nil, "refused", file); !errors.Is(err, c.Refuse) {
		t.Error(err)
	}
	c.Refuse = context.DeadlineExceeded // the controllers may have stored it, so the data stays
	if _, err := known.Restore(t.Context(), spec, nil, "unanswered", file); !errors.Is(err, c.Refuse) {
		t.Error(err)
	}
	complaint = errors.New("no space left")
	const want = "export volume data: on worker-2: no space left\nnext: devctl status shows whether worker-2 is ready"
	if got := opstest.Explained(known.Copy(t.Context(), known.All[0], filepath.Join(dir, "failed.tar"))); got != want {
		t.Errorf("error is %s", got)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("a failed copy left %v: %v", left, err)
	}
	if err := os.Truncate(file, 2048); err != nil {
		t.Fatal(err)
	}
	if _, err := known.Restore(t.Context(), spec, nil, "half", file); err == nil || !strings.Contains(err.Error(), "its end is missing") {
		t.Error(err)
	}
	if _, err := known.Restore(t.Context(), spec, nil, "my data", file); err == nil || !strings.Contains(err.Error(), "invalid volume name") {
		t.Error(err)
	}
	did := []string{"worker-2 export data", "worker-1 import new", "worker-2 import log",
		"worker-1 import refused", "worker-1 discard refused", "worker-1 import unanswered", "worker-2 export data"}
	if diff := cmp.Diff(did, ran); diff != "" {
		t.Errorf("the nodes ran (-want +got):\n%s", diff)
	}
}

func TestVolumeOfAnEnvironmentNeedsNoID(t *testing.T) {
	t.Parallel()
	stack, _ := opstest.StackOf(&opstest.Controllers{Assigned: api.Assigned{StackFacts: api.StackFacts{
		Environments: []api.Environment{{Name: "staging", ID: "k5exgnqu"}},
		Volumes:      map[string]string{"staging-k5exgnqu-db": "worker-1", "staging-k5exgnqu-log": "worker-1", "staging-log": "worker-1"},
	}}})
	known, err := volumes.List(t.Context(), stack)
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]string{"staging-db": "staging-k5exgnqu-db", "staging-log": "staging-log", "db": ""} {
		if got, _ := known.Find(name); got.Name != want {
			t.Errorf("%s finds %q, want %q", name, got.Name, want)
		}
	}
}
