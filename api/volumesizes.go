package api

import (
	"context"
	"net/http"
	"time"
)

// PathVolumeSizes has the space that volumes take.
const PathVolumeSizes = "/v1/volume/sizes" // GET → VolumeSizes by node; an agent answers with its own

// VolumeSizes has the sizes of a node's volumes, by their names.
type VolumeSizes map[string]VolumeSize

// VolumeSize is the space that a volume takes on its disk. A node measures a large volume in the background, and
// answers with its last result.
type VolumeSize struct {
	Bytes    int64     `json:"bytes"`
	Measured time.Time `json:"measured,omitzero"` // zero until the first result
}

// VolumeSizes returns those of each node that answers, by the node's name.
func (c *Client) VolumeSizes(ctx context.Context) (map[string]VolumeSizes, error) {
	return c.ask[map[string]VolumeSizes](ctx, "get the sizes of the volumes", http.MethodGet, PathVolumeSizes, nil)
}
