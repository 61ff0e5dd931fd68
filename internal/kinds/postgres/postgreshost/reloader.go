package postgreshost

import (
	"context"
	"os"

	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// reloader tells a copy that is starting about changed files. systemd drops the reloads of such a unit.
type reloader struct {
	call  kind.Call
	files []string
	known string // the content that the copy was told about
}

func newReloader(c kind.Call, files []string) *reloader {
	return &reloader{call: c, files: files, known: contents(files)}
}

// check signals the copy if a file has changed. After a failure, the next check tries again.
func (r *reloader) check(ctx context.Context) {
	now, container := contents(r.files), r.call.Getenv(postgres.ContainerVariable)
	if now == r.known {
		return
	}
	command := postgres.ReloadCommand(container)
	if _, err := r.call.Output(ctx, command[0], command[1:]...); err != nil {
		r.call.Log.Warn("cannot give PostgreSQL its new certificates", "error", err)
		return
	}
	r.known = now
}

// contents joins the contents of files.
func contents(files []string) string {
	var out []byte
	for _, file := range files {
		text, _ := os.ReadFile(file) // a missing one counts as empty
		out = append(out, text...)
	}
	return string(out)
}
