package agent

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"

	"devctl/api"
	"devctl/internal/agent/oldlogs"
	"devctl/internal/agent/unitlog"
	"devctl/internal/base/journald"
	"devctl/internal/base/redact"
)

// maxReaders is how many clients can read the node's journal at once.
const maxReaders = 16

// logs answers requests for the node's journal.
type logs struct {
	command func(ctx context.Context, argv []string) *exec.Cmd
	readers chan struct{} // full if maxReaders read
}

func newLogs(command func(context.Context, []string) *exec.Cmd) *logs {
	return &logs{command: command, readers: make(chan struct{}, maxReaders)}
}

func (l *logs) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	refuse := func(status int, text string) { http.Error(w, text, status) }
	req, err := api.ParseLogsRequest(r)
	if err != nil {
		refuse(http.StatusBadRequest, err.Error())
		return
	}

	select {
	case l.readers <- struct{}{}:
		defer func() { <-l.readers }()
	default:
		refuse(http.StatusTooManyRequests, fmt.Sprintf("%d clients already read the journal", maxReaders))
		return
	}

	var stderr bytes.Buffer
	out := &flusher{w: w, control: http.NewResponseController(w)}
	cmd := l.command(r.Context(), append(req.Journalctl(), journald.Options...))
	printer := journald.NewPrinter(&censor{w: out})
	if req.OnlyOutput {
		printer.Keep = unitlog.IsOutput
	}
	defer printer.Close() // it only fails if the client has left
	cmd.Stdout = printer
	cmd.Stderr = &stderr

	if req.Follow { // the first line may come much later than the client waits for an answer
		_, _ = out.Write(nil)
	}
	if err := oldlogs.OfNode.Print(r.Context(), req, cmd.Stdout); err != nil {
		_, _ = fmt.Fprintln(cmd.Stdout, "older lines may be missing:", err)
	}
	if err := cmd.Run(); err != nil && r.Context().Err() == nil && !out.written {
		refuse(http.StatusInternalServerError, strings.TrimSpace(stderr.String()+" "+err.Error()))
	}
}

// censor writes whole lines, without signatures.
type censor struct {
	w    io.Writer
	rest []byte // the start of the next line
}

func (c *censor) Write(p []byte) (int, error) {
	c.rest = append(c.rest, p...)
	end := bytes.LastIndexByte(c.rest, '\n') + 1
	if end == 0 {
		return len(p), nil
	}
	_, err := io.WriteString(c.w, redact.Signatures(string(c.rest[:end])))
	c.rest = bytes.Clone(c.rest[end:])
	return len(p), err
}

// flusher sends everything at once.
type flusher struct {
	w       http.ResponseWriter
	control *http.ResponseController
	written bool
}

func (f *flusher) Write(p []byte) (int, error) {
	f.written = true
	n, err := f.w.Write(p)
	if err == nil {
		err = f.control.Flush()
	}
	return n, err
}
