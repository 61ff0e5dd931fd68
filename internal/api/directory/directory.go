// Package directory lets an access file outlive the main nodes that it names, where new machines get new addresses.
package directory

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"devctl/api"
)

const (
	// Resource is the name of the object with the Addresses in the program, and Object its name in the registry.
	Resource = "main-addresses"
	Object   = "addresses.json"

	timeout = 3 * time.Second
	maxSize = 16 << 10
)

// Addresses are those of the main nodes after the last update, as in an api.AccessFile.
type Addresses struct {
	Controllers []string          `json:"controllers"`
	Nodes       map[string]string `json:"nodes"`
}

// Refresh gives an access file the current addresses. Without a valid answer, it keeps its own, which may still work.
// Clients check the certificate of each controller, so a false answer cannot lead them to a stranger's.
func Refresh(ctx context.Context, f *api.AccessFile) {
	if f.Directory == "" {
		return
	}
	now, err := read(ctx, f.Directory)
	if err != nil || len(now.Controllers) == 0 {
		return
	}
	f.Controllers, f.Nodes = now.Controllers, now.Nodes
}

func read(ctx context.Context, url string) (a Addresses, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return a, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return a, err
	}
	defer func() { _ = resp.Body.Close() }()
	err = json.NewDecoder(io.LimitReader(resp.Body, maxSize)).Decode(&a)
	return a, err
}
