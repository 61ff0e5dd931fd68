package volumes

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
)

func TestCheckVolume(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Volumes = map[string]string{"data": "worker-1", "old": "worker-2", "going": "worker-2", "shared": "worker-1"}
	s.Deployment.Services = []api.Service{{Name: "db", Volumes: []api.Volume{{Name: "data"}}, Folders: []api.Volume{{Name: "shared"}}}}
	s.Assignments = append(s.Assignments, api.Assignment{Service: "web", Instance: &api.Instance{Volumes: []string{"going"}}})
	for request, want := range map[api.VolumeRequest]string{
		{Name: "old"}:                    "",
		{Name: "new", Node: "worker-1"}:  "",
		{Name: "data"}:                   "volume data is in use by db",
		{Name: "going"}:                  "volume going is in use by web",
		{Name: "shared"}:                 "volume shared is replicated",
		{Name: "new"}:                    "there is no volume new",
		{Name: "data", Node: "worker-2"}: "volume data already exists on worker-1",
		{Name: "new", Node: "data-1"}:    "data-1 has no disk for volumes",
		{Name: "../new", Node: "data-1"}: "invalid name",
	} {
		got := ""
		if err := checkVolume(s, request); err != nil {
			got = err.Error()
		}
		if want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("%+v: %q, want %q", request, got, want)
		}
	}
}
