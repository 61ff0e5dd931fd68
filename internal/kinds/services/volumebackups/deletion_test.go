package volumebackups

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

func TestDeleteVolume(t *testing.T) {
	t.Parallel()
	s := kind.State{
		Deployment: &api.Deployment{
			Nodes: []api.Identity{{Name: "worker-1", Role: api.RoleWorker}},
			Disks: map[string]api.Disk{"worker-1": {ID: "new"}},
			Services: []api.Service{
				{Name: "db", Volumes: []api.Volume{{Name: "data"}, {Name: "lost"}}, Folders: []api.Volume{{Name: "shared"}}},
			},
		},
		Assignments: []api.Assignment{{Service: "web", Instance: &api.Instance{Volumes: []string{"going"}}}},
		Volumes:     map[string]string{"lost": api.Location("worker-1", "old")},
	}
	for _, name := range []string{"data", "going", "shared", "old", "old.replaced-1"} {
		s.Volumes[name] = api.Location("worker-1", "new")
	}
	relay := Relay{kind.Controller{
		Backups: func(*api.Deployment) backup.Place { return backup.Dir("") },
		Record:  func(*http.Request, string, ...any) {},
		Store: func(_ context.Context, _ string, change func([]byte) ([]byte, error)) error {
			_, err := change(nil)
			return err
		},
	}}

	for query, want := range map[string]struct {
		noBackup bool
		replaced bool
		refusal  string
	}{
		"old":                {},
		"old&backup=no":      {},
		"old&backup=false":   {noBackup: true},
		"old.replaced-1":     {replaced: true},
		"lost":               {noBackup: true},
		"data&backup=false":  {refusal: "volume data is in use by db"},
		"going&backup=false": {refusal: "volume going is in use by web"},
		"shared":             {refusal: "volume shared is in use"},
		"new":                {refusal: "there is no volume"},
	} {
		w := httptest.NewRecorder()
		err := relay.deleteVolume(w, httptest.NewRequest(http.MethodDelete, "/?name="+query, nil), s)
		if want.refusal != "" {
			if err == nil || !strings.Contains(err.Error(), want.refusal) {
				t.Errorf("%s: %v, want %q", query, err, want.refusal)
			}
			continue
		}

		var drop api.Drop
		_ = json.Unmarshal(w.Body.Bytes(), &drop) // the comparison shows an error
		if err != nil || !drop.Running() || drop.NoBackup != want.noBackup || drop.Replaced != want.replaced {
			t.Errorf("%s: %+v (%v), want %+v", query, drop, err, want)
		}
	}
}

func TestOnlyTheLastStepOfADropDiscardsAVolume(t *testing.T) {
	t.Parallel()
	s := kind.State{Deployment: &api.Deployment{}, Volumes: map[string]string{"old": "worker-1"}, Values: kind.Values{}}
	job := NewJob(Discard, "worker-1", "old")
	for _, step := range []api.DropStep{api.DropSaving, api.DropChecking, api.DropDeleting, api.DropDone, api.DropFailed} {
		drop := api.Drop{DropSubject: api.DropVolume.Named("old"), Step: step}
		kind.Backups.Set(s.Values, api.BackupStatus{Drops: []api.Drop{drop}})
		if err := job.checkAbsent(s); (err == nil) != (step == api.DropDeleting) {
			t.Errorf("at the step %s, a job that discards it gets %v", step, err)
		}
		if err := job.checkOpen(s); (err != nil) != drop.Running() {
			t.Errorf("at the step %s, a job that writes to it gets %v", step, err)
		}
	}
}
