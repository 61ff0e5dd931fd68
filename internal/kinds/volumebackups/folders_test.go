package volumebackups

import (
	"encoding/json"
	"fmt"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

func TestReplicatedFolderIsSavedOnceFromACompleteCopy(t *testing.T) {
	t.Parallel()
	shared := []api.Volume{{Name: "uploads"}}
	d := api.Deployment{
		Settings: map[string]json.RawMessage{Setting: []byte("true")},
		Services: []api.Service{{Name: "mail", Folders: shared, Volumes: []api.Volume{{Name: "queue"}}}, {Name: "wiki", Instances: 2, Folders: shared}},
	}
	if got := fmt.Sprint(Groups(d.Services, map[string]string{"uploads": "worker-1", "queue": "worker-2"})); got != "[[uploads] [queue]]" {
		t.Errorf("the groups are %s", got)
	}
	s, mounts := kind.State{Deployment: &d}, &api.Instance{Folders: []string{"uploads"}}
	for i, node := range []string{"worker-1", "worker-2"} {
		s.Nodes = append(s.Nodes, api.NodeRecord{Identity: api.Identity{Name: node}, Folders: []api.FolderReport{{Name: "uploads", Complete: i == 0}}})
		s.Assignments = append(s.Assignments, api.Assignment{Node: node, Unit: units.FolderName("uploads")},
			api.Assignment{Node: node, Unit: fmt.Sprint("wiki-", i+1), Service: "wiki", Instance: mounts})
	}
	job := Job{Step: Snapshot, Node: "worker-1", Volumes: []backup.Volume{{Name: "uploads"}}}
	if _, err := job.complete(s); err != nil || fmt.Sprint(job.Users) != "[{folder-uploads.service true } {wiki-1 true }]" {
		t.Errorf("it pauses %v: %v", job.Users, err)
	}
	job.Node = "worker-2"
	if _, err := job.complete(s); err == nil {
		t.Error("a partial copy gets into the backup")
	}
}
