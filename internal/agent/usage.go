package agent

import (
	"net/http"
	"os"
	"path"
	"slices"

	"devctl/api"
	"devctl/internal/agent/usage"
	"devctl/internal/api/httpbody"
)

func readUsage() (api.NodeUsage, error) {
	now, err := usage.Read(os.DirFS("/"))
	now.Disks = slices.Concat(usage.Disk("system", path.Dir(api.DataDir)), usage.Disk("volumes", api.VolumesDir))
	return now, err
}

// serveUsage sends the node's counters. They are not in the heartbeat, which etcd stores and sends to every worker.
func serveUsage(w http.ResponseWriter, _ *http.Request) {
	now, err := readUsage()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	httpbody.WriteJSON(w, http.StatusOK, now)
}
