package controller

import (
	"context"

	"devctl/api"
	"devctl/internal/controller/store"
)

// transportKey tells a controller of 0.7.0 that nodes use TLS. Without it, that controller would configure plain text if it
// led during an upgrade. Nothing else reads it.
const transportKey = api.KeyRoot + "transport"

// transport is the value of transportKey. The empty step is the last one.
type transport struct {
	Begun bool   `json:"begun"`
	Step  string `json:"step"`
}

func markTLS(ctx context.Context, term *store.Term) error {
	return store.Change(ctx, term, transportKey, func(stored *transport) { *stored = transport{Begun: true} })
}
