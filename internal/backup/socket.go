package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"time"

	"devctl/api"
)

// answerTimeout is how long the server may take to answer a complete request.
const answerTimeout = 2 * time.Minute

// Remote is a client of a Handler. Its methods are those of Dir.
type Remote struct {
	URL       string
	Transport http.RoundTripper
}

// Socket returns the client of Serve.
func Socket(path string) Remote {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return dialSocket(ctx, path) }
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true, ResponseHeaderTimeout: answerTimeout}
	return Remote{URL: "http://backups", Transport: transport}
}

// Write stores one file.
func (s Remote) Write(ctx context.Context, name string, number int, file io.Reader) (kept File, err error) {
	answer, err := s.ask(ctx, http.MethodPut, fmt.Sprint(url.PathEscape(name), "/", number), io.NopCloser(file))
	if err != nil {
		return File{}, err
	}
	defer answer.Close()
	err = json.NewDecoder(answer).Decode(&kept)
	return kept, err
}

// Finish turns the written files into a backup.
func (s Remote) Finish(ctx context.Context, info Info) error {
	text, err := json.Marshal(info)
	if err != nil {
		return fmt.Errorf("describe backup %s: %w", info.Name, err)
	}
	answer, err := s.ask(ctx, http.MethodPut, url.PathEscape(info.Name), bytes.NewReader(text))
	if err != nil {
		return err
	}
	return answer.Close()
}

// List describes all backups, newest first.
func (s Remote) List(ctx context.Context) ([]Info, error) {
	answer, err := s.ask(ctx, http.MethodGet, "", nil)
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	var texts []json.RawMessage
	if err := json.NewDecoder(answer).Decode(&texts); err != nil {
		return nil, fmt.Errorf("list backups: %w", err)
	}
	all := make([]Info, len(texts))
	for n, text := range texts {
		if all[n], err = ParseInfo(text); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Find describes one backup.
func (s Remote) Find(ctx context.Context, name string) (Info, error) {
	answer, err := s.ask(ctx, http.MethodGet, url.PathEscape(name), nil)
	if err != nil {
		return Info{}, err
	}
	defer answer.Close()
	return readInfo(answer)
}

// Open opens one file.
func (s Remote) Open(ctx context.Context, info Info, number int) (io.ReadCloser, error) {
	return s.ask(ctx, http.MethodGet, fmt.Sprint(url.PathEscape(info.Name), "/", number), nil)
}

// Check implements Replica.
func (s Remote) Check(ctx context.Context, info Info, number int) error {
	if err := checkFile(ctx, s, info, number); err != nil {
		return fmt.Errorf("check %s of backup %s at %s: %w", FileName(number), info.Name, s.URL, err)
	}
	return nil
}

// CheckSize implements Place.
func (s Remote) CheckSize(ctx context.Context, info Info, number int) error {
	resp, err := s.send(ctx, http.MethodHead, fmt.Sprint(url.PathEscape(info.Name), "/", number), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return info.Files()[number].CompareSize(resp.ContentLength)
}

func (s Remote) ask(ctx context.Context, method, path string, body io.Reader) (io.ReadCloser, error) {
	resp, err := s.send(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

func (s Remote) send(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, s.URL+"/"+path, body)
	if err != nil {
		return nil, err
	}
	resp, err := s.Transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("backup %s: %w", path, fs.ErrNotExist)
	}
	reason, err := io.ReadAll(io.LimitReader(resp.Body, maxInfo))
	if refusal := (&api.Error{Status: resp.StatusCode}); json.Unmarshal(reason, refusal) == nil { // of a controller in between
		return nil, refusal
	}
	return nil, errors.Join(errors.New(cmp.Or(string(bytes.TrimSpace(reason)), resp.Status)), err)
}

func dialSocket(ctx context.Context, path string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if err != nil { // not wrapped: a missing socket is not a missing backup
		return nil, fmt.Errorf("the backup store does not run (%v), `devctl up` starts it", err)
	}
	return conn, nil
}
