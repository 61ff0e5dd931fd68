package backup

import (
	"context"
	"io"
	"net/http"

	"devctl/api"
)

// Place is where the controllers store backups. It outlives the stack. Main nodes only add to it, and a rule
// removes old backups.
type Place interface {
	Store
	LogWriter
	Reader
	// CheckSize fails unless the place has a file with the size in its description. It does not read the file.
	CheckSize(ctx context.Context, info Info, number int) error
}

// Reader reads backups.
type Reader interface {
	LogReader
	// Find describes a backup. The error is fs.ErrNotExist if there is no backup of that name.
	Find(ctx context.Context, name string) (Info, error)
	// Open opens one file.
	Open(ctx context.Context, info Info, number int) (io.ReadCloser, error)
}

// ErrNoPlace refuses a request that needs a Place, in a stack without one.
var ErrNoPlace = &api.Error{Status: http.StatusNotImplemented, Message: "this stack has no persistent storage for backups",
	Hint: "`devctl backup save` saves one to your machine."}
