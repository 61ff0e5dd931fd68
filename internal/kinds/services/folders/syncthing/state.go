package syncthing

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// State is what Syncthing knows about its folder.
type State struct {
	Device string
	// Scanned is set once it has compared all files with its index, since it started.
	Scanned  bool
	Sequence int64 // grows with each change
	Files    int
	Bytes    int64
	// NeedChanges and NeedBytes are what its peers have announced, and it has yet to get.
	NeedChanges int
	NeedBytes   int64
	// Synced are the devices of the peers that have everything. There are none before the scan. Apart are those without a connection.
	Synced, Apart []string
	Error         string // why some files are not in sync
}

// State asks for the state. It fails while the process starts.
func (p *Process) State(ctx context.Context) (State, error) {
	var self struct{ MyID string }
	if err := p.call(ctx, http.MethodGet, "system/status", &self); err != nil {
		return State{}, err
	}
	var folder struct {
		State, Error, WatchError           string
		Errors, LocalFiles, NeedTotalItems int
		Sequence, LocalBytes, NeedBytes    int64
	}
	if err := p.call(ctx, http.MethodGet, "db/status?folder="+folderID, &folder); err != nil {
		return State{}, err
	}
	s := State{
		Device: self.MyID, Sequence: folder.Sequence, Files: folder.LocalFiles, Bytes: folder.LocalBytes,
		NeedChanges: folder.NeedTotalItems, NeedBytes: folder.NeedBytes, Error: cmp.Or(folder.Error, folder.WatchError),
	}
	if !p.scanned && !strings.HasPrefix(folder.State, "scan") {
		// It is also idle just before its first scan. A scan of any path waits for that one.
		p.scanned = p.call(ctx, http.MethodPost, "db/scan?sub=none&folder="+folderID, nil) == nil
	}
	s.Scanned = p.scanned
	if folder.Errors != p.skipped && s.Error == "" {
		if err := p.addError(ctx, &s); err != nil {
			return State{}, err
		}
	}
	return s, p.addPeers(ctx, &s)
}

// addError adds the first error of a file, except for the names that Syncthing skips.
func (p *Process) addError(ctx context.Context, s *State) error {
	var failed struct {
		Errors []struct{ Path, Error string }
	}
	if err := p.call(ctx, http.MethodGet, "folder/errors?folder="+folderID, &failed); err != nil {
		return err
	}
	for _, e := range failed.Errors {
		if !isNameError(e.Error) {
			s.Error = strings.TrimPrefix(e.Path, p.config.Marker+"/") + ": " + e.Error
			return nil
		}
	}
	p.skipped = len(failed.Errors)
	return nil
}

func (p *Process) addPeers(ctx context.Context, s *State) error {
	for _, peer := range p.config.Peers {
		var has struct {
			NeedItems, NeedDeletes int
			RemoteState            string
		}
		if err := p.call(ctx, http.MethodGet, "db/completion?folder="+folderID+"&device="+peer.Device, &has); err != nil {
			return err
		}
		switch {
		case has.RemoteState != "valid":
			s.Apart = append(s.Apart, peer.Device)
		case s.Scanned && has.NeedItems+has.NeedDeletes == 0:
			s.Synced = append(s.Synced, peer.Device)
		}
	}
	return nil
}

// call sends a request to the API. answer may be nil.
func (p *Process) call(ctx context.Context, method, path string, answer any) error {
	req, err := http.NewRequestWithContext(ctx, method, "http://localhost/rest/"+path, nil)
	if err != nil {
		return err
	}
	req.Header.Set("X-API-Key", p.key)
	resp, err := p.web.Do(req)
	if err != nil {
		return fmt.Errorf("ask Syncthing: %w", err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return fmt.Errorf("ask Syncthing: %w", err)
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("ask Syncthing: %s: %.200s", resp.Status, text)
	case answer == nil:
		return nil
	}
	return json.Unmarshal(text, answer)
}
