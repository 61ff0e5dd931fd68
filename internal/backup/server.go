package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"
)

// maxInfo is the maximum size of a description, in bytes.
const maxInfo = 1 << 20

// Serve lets the clients of a Unix socket add and read the backups in a folder, until ctx ends. They can neither change nor delete
// a complete backup. Only the rule removes one.
func Serve(ctx context.Context, socket string, dir Dir, rule Rule) error {
	if err := os.Remove(socket); err != nil && !errors.Is(err, fs.ErrNotExist) { // of a killed process
		return err
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	web := &http.Server{Handler: Handler(dir, rule), ReadHeaderTimeout: time.Minute}
	defer context.AfterFunc(ctx, func() { _ = web.Close() })()
	if err := web.Serve(listener); ctx.Err() == nil {
		return err
	}
	return nil
}

// Handler answers the requests of a Remote.
func Handler(dir Dir, rule Rule) http.Handler {
	s, routes := server{dir, rule}, http.NewServeMux()
	routes.Handle("PUT /{name}/{shard}", handler(s.write))
	routes.Handle("PUT /{name}", handler(s.finish))
	routes.Handle("GET /{$}", handler(s.list))
	routes.Handle("GET /{name}", handler(s.find))
	routes.Handle("GET /{name}/{shard}", handler(s.open))
	routes.Handle("GET /"+LogDir, handler(s.entries))
	routes.Handle("PUT /"+LogDir+"/{entry}", handler(s.addEntry))
	routes.Handle("GET /"+LogDir+"/{entry}", handler(s.readEntry))
	return routes
}

type handler func(http.ResponseWriter, *http.Request) error

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch err := h(w, r); {
	case errors.Is(err, fs.ErrNotExist):
		http.Error(w, err.Error(), http.StatusNotFound)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

type server struct {
	dir  Dir
	rule Rule
}

func (s server) write(w http.ResponseWriter, r *http.Request) error {
	number, err := strconv.Atoi(r.PathValue("shard"))
	if err != nil {
		return err
	}
	if !s.dir.started(r.PathValue("name")) { // a stricter rule frees a full disk; finish reports an error
		_ = s.dir.PruneAgain(s.rule)
	}
	file, err := s.dir.Write(r.Context(), r.PathValue("name"), number, r.Body)
	if err != nil {
		_, _ = io.Copy(io.Discard, r.Body) // otherwise the client sees a broken connection, and not the cause
		_ = s.dir.Prune(s.rule, "")        // the next attempt may need the room
		return err
	}
	return json.NewEncoder(w).Encode(file)
}

func (s server) finish(_ http.ResponseWriter, r *http.Request) error {
	info, err := readInfo(r.Body)
	if err != nil {
		return err
	}
	if err := s.dir.Finish(r.Context(), info); err != nil || info.Replaced { // a restore is reading an old backup
		return err
	}
	return s.dir.Prune(s.rule, info.Name)
}

func (s server) list(w http.ResponseWriter, _ *http.Request) error {
	all, err := s.dir.List()
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(all)
}

func (s server) find(w http.ResponseWriter, r *http.Request) error {
	info, err := s.dir.Find(r.Context(), r.PathValue("name"))
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(info)
}

func (s server) open(w http.ResponseWriter, r *http.Request) error {
	number, err := strconv.Atoi(r.PathValue("shard"))
	if err != nil {
		return err
	}
	info, err := s.dir.Find(r.Context(), r.PathValue("name"))
	if err != nil {
		return err
	}
	http.ServeFile(w, r, s.dir.file(info.Name, number))
	return nil
}

func readInfo(r io.Reader) (Info, error) {
	text, err := io.ReadAll(io.LimitReader(r, maxInfo))
	if err != nil {
		return Info{}, fmt.Errorf("read the description of a backup: %w", err)
	}
	return ParseInfo(text)
}
