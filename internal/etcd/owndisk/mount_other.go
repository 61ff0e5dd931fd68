//go:build !linux

package owndisk

import (
	"context"
	"errors"
	"log/slog"
)

// Mount only works on Linux, which all nodes run.
func Mount(context.Context, string, int64, *slog.Logger) error { return errors.ErrUnsupported }

// Provide only works on Linux too.
func Provide(context.Context, string, int64, *slog.Logger) error { return errors.ErrUnsupported }
