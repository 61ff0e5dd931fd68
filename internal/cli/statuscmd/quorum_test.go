package statuscmd_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

func TestVerdictWithoutQuorum(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	noQuorum := &api.Error{Status: http.StatusServiceUnavailable, Code: api.ErrorNoQuorum, Message: "etcd has no quorum; members that respond: main-3"}
	w.Cluster.Failures = []error{noQuorum, noQuorum, errors.New("no route to host")}
	var st api.Status
	r := w.Run("status", "-o", "json").Want(t, 1, "no quorum", "etcd snapshot restore --latest")
	if err := json.Unmarshal([]byte(r.Out), &st); err != nil || st.Verdict != api.VerdictDown || len(st.Outages) != 1 {
		t.Errorf("got %s: %v", r.Out, err)
	}
	if r := w.Run("status").Want(t, 1, "no quorum"); r.Out != "" {
		t.Errorf("the table is %s", r.Out)
	}
	if r := w.Run("status", "-o", "json").Want(t, 1, "no route"); r.Out != "" {
		t.Errorf("a stack that is out of reach has the status %s", r.Out)
	}
}
