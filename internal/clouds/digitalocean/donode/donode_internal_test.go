package donode

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestRegistryOnDigitalOcean checks that machines wait for what the Pulumi program has not written yet. Only the
// droplets that it has listed may found the cluster, together with the main nodes of that time.
func TestRegistryOnDigitalOcean(t *testing.T) {
	t.Parallel()
	objects := map[string]string{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, ok := objects[r.URL.Path]
		if !ok {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = io.WriteString(w, text)
	}))
	defer server.Close()
	c := Cloud{Registry: server.URL + "/registry"}
	const mains, later = "main-1=a,main-2=b,main-3=c", "main-1=a,main-2=x,main-3=c"
	const soon = "founders.env does not exist yet: `devctl up` writes it when all main nodes exist"
	if _, err := c.Founds(t.Context(), "main-1", "1", mains); err == nil || err.Error() != soon {
		t.Errorf("error = %v, want %s", err, soon)
	}
	if got, err := c.Mains(t.Context()); err == nil || !strings.HasPrefix(err.Error(), "mains.env does not exist yet") {
		t.Errorf("mains = %q, %v", got, err)
	}
	objects["/registry/mains.env"] = "DEVCTL_MAINS=" + mains + "\n"
	objects["/registry/founders.env"] = "DEVCTL_MAINS=" + mains + "\nDEVCTL_FOUNDERS=1,2,3\n"
	if got, err := c.Mains(t.Context()); got != mains || err != nil {
		t.Errorf("mains = %q, %v", got, err)
	}
	for _, tc := range []struct {
		machine, mains string
		want           bool
	}{{"2", mains, true}, {"22", mains, false}, {"", mains, false}, {"1", later, false}} {
		if got, err := c.Founds(t.Context(), "main", tc.machine, tc.mains); got != tc.want || err != nil {
			t.Errorf("droplet %q with %s founds: %v, %v", tc.machine, tc.mains, got, err)
		}
	}
}

func TestReservedIPWithoutDroplet(t *testing.T) {
	t.Parallel()
	if err := (reservedIP{}).Move(t.Context()); err == nil || err.Error() != "this droplet has no ID yet" {
		t.Errorf("error = %v", err)
	}
}
