package volumebackups

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
)

func stateWith(services ...api.Service) kind.State {
	workers := []api.Identity{{Name: "worker-1"}, {Name: "worker-2"}}
	return kind.State{
		Deployment: &api.Deployment{Settings: map[string]json.RawMessage{Setting: []byte("true")}, Nodes: workers, Services: services},
		Nodes:      kind.Nodes{{Identity: workers[0]}, {Identity: workers[1]}},
		Values:     kind.Values{},
	}
}

func TestExportPausesTasksAndServicesWithACommand(t *testing.T) {
	t.Parallel()
	data := []api.Volume{{Name: "data"}}
	s := stateWith(api.Service{Name: "db", Volumes: data, Labels: map[string]string{api.LabelBackupCommand: "dump"}},
		api.Service{Name: "tidy", Volumes: data, Trigger: &api.Trigger{}})
	s.Assignments = []api.Assignment{{Node: "worker-1", Unit: "db-1", Service: "db", Instance: &api.Instance{Volumes: []string{"data"}}}}

	job := NewJob(Export, "worker-1", "data")
	_, err := job.complete(s)
	if got := fmt.Sprint(pausedUnits(job)); err != nil || got != "[db-1 app-db_run-*.service app-tidy_run-*.service]" {
		t.Errorf("it pauses %s: %v", got, err)
	}
}

func TestNoJobDeletesOrFillsAVolumeOfTheStack(t *testing.T) {
	t.Parallel()
	s := stateWith()
	s.Deployment.Disks = map[string]api.Disk{"worker-1": {ID: "new"}}
	s.Volumes = map[string]string{"data": "worker-1/new", "lost": "worker-1/old"}
	for _, step := range []Step{Import, Discard} {
		for place, allowed := range map[[2]string]bool{
			{"worker-1", "data"}: false, {"worker-2", "data"}: true, {"worker-1", "lost"}: true, {"worker-1", "other"}: true,
		} {
			job := NewJob(step, place[0], place[1])
			if _, err := job.complete(s); (err == nil) != allowed {
				t.Errorf("%s of %v: %v", step, place, err)
			}
		}
	}
}

func TestJobsCheckTheOwner(t *testing.T) {
	t.Parallel()
	d := api.Deployment{
		Apps:     api.Apps{Names: []string{"shop", "wiki"}},
		Services: []api.Service{{Name: "shop-web", Volumes: []api.Volume{{Name: "orders"}}}},
	}
	check := func(step Step, volume, app string) error {
		r := httptest.NewRequest(http.MethodPost, api.PathVolumeJob, nodejob.Body(NewJob(step, "worker-1", volume), nil))
		return changedByJob(r).CheckChange(d, app)
	}
	for _, step := range []Step{Import, Unpack, Swap, Stop, Discard} {
		if own, other := check(step, "orders", "shop"), check(step, "orders", "wiki"); own != nil || other == nil {
			t.Errorf("%s gives %v to the owner, and %v to another app", step, own, other)
		}
	}
	if err := check(Import, "shop.more", "wiki"); err == nil || !strings.Contains(err.Error(), "has data of app shop") {
		t.Errorf("an app can create a volume with another one's name: %v", err)
	}
	if err := check(Import, "drafts", "wiki"); err != nil {
		t.Errorf("an app cannot create a volume: %v", err)
	}
}

func TestADeletionChecksTheOwner(t *testing.T) {
	t.Parallel()
	d := api.Deployment{Apps: api.Apps{Names: []string{"tool", "wiki"}}}
	route, _ := lists.Find(Relay{}.Routes(), func(r kind.Route) bool { return r.Method == http.MethodDelete })
	for volume, want := range map[string]string{"uploads": "has data of the stack's owner", "tool.data": "has data of app tool"} {
		r := httptest.NewRequest(route.Method, route.Path+"?name="+volume, nil)
		if err := route.Changes(r).CheckChange(d, "wiki"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("deleting %s gives %v, want %q", volume, err, want)
		}
	}
}

func TestFirstImportRunsTheServersForADay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := stateWith()
		s.Time = time.Now()
		server := api.Assignment{Node: "worker-1", Unit: "server", Service: api.ServiceVolumeBackups}
		var stored []byte
		c := kind.Controller{
			Look: func(context.Context) (kind.State, error) {
				if s.Stored().VolumeJobs {
					s.Assignments = []api.Assignment{server}
					s.Units = kind.Units{"worker-1": {"server": {Active: "active"}}}
				}
				return s, nil
			},
			Store: func(_ context.Context, _ string, change func([]byte) ([]byte, error)) error {
				stored = must(change(stored))
				return demandKey.Decode(s.Values, stored)
			},
		}
		if err := (Relay{c}).awaitServer(t.Context(), "worker-1"); err != nil || time.Since(s.Time) != time.Second {
			t.Fatalf("after %s: %v", time.Since(s.Time), err)
		}

		for _, wanted := range []bool{true, false} {
			s.Time = s.Time.Add(demandTime - time.Minute)
			if _, err := endDemand(t.Context(), kind.Leader{Controller: c}, s); err != nil || s.Stored().VolumeJobs != wanted {
				t.Errorf("at %s: %s, %v", s.Time, stored, err)
			}
		}
	})
}
