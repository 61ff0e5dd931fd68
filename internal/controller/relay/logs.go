package relay

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/controller/journals"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// getLogs sends lines of a node's journal. The node's agent reads them.
func (h Agents) getLogs(w http.ResponseWriter, r *http.Request) error {
	req, err := api.ParseLogsRequest(r)
	if err != nil {
		return err
	}

	s, err := h.Read(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	node, found := s.Node(req.Node)
	if !found {
		return &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("%q sends no heartbeats, so nobody can read its journal", req.Node),
			Hint: "`devctl status` shows the nodes."}
	}

	// A stream lasts as long as the client wants.
	if err := http.NewResponseController(w).SetWriteDeadline(time.Time{}); err != nil {
		return fmt.Errorf("prepare to send a journal: %w", err)
	}

	failed := h.proxy(w, r, node.Address, r.URL.Query().Encode(), func(resp *http.Response) error {
		if resp.StatusCode == http.StatusOK {
			return nil
		}
		return refusal(resp)
	})
	if failed == nil || r.Context().Err() != nil {
		return nil
	}
	return &api.Error{Status: http.StatusBadGateway, Message: fmt.Sprintf("the agent of %s does not send its journal: %v", req.Node, failed)}
}

// maxJournalLines is how many old lines each node sends at most.
const maxJournalLines = 1000

// journalChoice selects the lines of a service or of a unit, or all lines of a node. A node also limits the first two.
type journalChoice struct{ service, unit, node string }

// getJournal sends the lines of all nodes in one stream, because a browser only opens a few connections.
func (h Agents) getJournal(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	choice, req, err := parseJournalQuery(r.URL.Query())
	if err != nil {
		return err
	}
	s, err := h.Look(ctx)
	if err != nil {
		return h.Unavailable(ctx, err)
	}
	if req.Units, err = choice.patterns(s); err != nil {
		return err
	}
	req.OnlyOutput = choice.service != ""
	first, _ := choice.nodes(s)
	if len(first) == 0 {
		return kind.Refuse(http.StatusNotFound, "`devctl status` shows the nodes.", "no node that sends heartbeats has this log")
	}
	merge := journals.Merge{Request: req, Open: h.openJournal, Pause: api.EventHeartbeat}
	merge.Nodes = func(ctx context.Context) (wanted, live []string, err error) {
		s, err := h.Look(ctx)
		wanted, live = choice.nodes(s)
		return wanted, live, err
	}
	sendJournal(w, merge.Lines(ctx, first))
	return nil
}

func parseJournalQuery(q url.Values) (choice journalChoice, req api.LogsRequest, err error) {
	choice, req.Follow = journalChoice{q.Get("service"), q.Get("unit"), q.Get("node")}, q.Get("follow") == "true"
	if choice == (journalChoice{}) || choice.service != "" && choice.unit != "" {
		return choice, req, kind.Refuse(http.StatusBadRequest, "", "the request must name a node, or either a service or a unit")
	}
	if req.Lines, err = strconv.Atoi(cmp.Or(q.Get("lines"), "200")); err != nil || req.Lines < 0 || req.Lines > maxJournalLines {
		return choice, req, kind.Refuse(http.StatusBadRequest, "", "lines=%.20q must be from 0 to %d", q.Get("lines"), maxJournalLines)
	}
	return choice, req, nil
}

// patterns returns the units for journalctl.
func (j journalChoice) patterns(s state.State) ([]string, error) {
	switch own := s.WithEnvironments().Deployment.Service(j.service); {
	case j.unit != "":
		return []string{j.unit}, nil
	case j.service == "":
		return nil, nil
	case own != nil:
		return units.Patterns(*own), nil
	case slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool { return a.Service == j.service }): // a server on request
		return units.Patterns(api.Service{Name: j.service}), nil
	}
	return nil, kind.Refuse(http.StatusNotFound, "`devctl service list` shows all.", "there is no service %.80q", j.service)
}

// nodes returns the nodes to ask, and all live ones. A service may have run on any node for services, and a unit that runs
// nowhere now on any node.
func (j journalChoice) nodes(s state.State) (wanted, live []string) {
	runs := map[string]bool{}
	for _, n := range s.Nodes {
		if j.service != "" && (n.Role != api.RoleMain || n.Works) {
			runs[n.Name] = true
		}
	}
	for node, reported := range s.Units {
		if _, found := reported[j.unit]; found {
			runs[node] = true
		}
	}
	for _, n := range s.Nodes {
		if live = append(live, n.Name); n.Name == j.node || j.node == "" && (runs[n.Name] || len(runs) == 0) {
			wanted = append(wanted, n.Name)
		}
	}
	return wanted, live
}

// openJournal asks a node's agent for lines.
func (h Agents) openJournal(ctx context.Context, req api.LogsRequest) (io.ReadCloser, error) {
	s, err := h.Look(ctx)
	node, live := s.Node(req.Node)
	if !live {
		return nil, cmp.Or(err, errors.New("it sends no heartbeats"))
	}
	resp, err := h.get(ctx, node.Address, api.PathLogs+"?"+req.Query())
	if err != nil {
		return nil, fmt.Errorf("ask its agent: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		return nil, fmt.Errorf("its agent refuses: %w", refusal(resp))
	}
	return resp.Body, nil
}

// sendJournal sends lines until they end or the client is gone. An empty line means that the server is alive.
func sendJournal(w http.ResponseWriter, lines <-chan api.JournalLine) {
	w.Header().Set("Content-Type", "application/jsonl")
	out, beat := httpbody.Writer(w), time.Tick(api.EventHeartbeat)
	for _, err := io.WriteString(out, "\n"); err == nil; {
		if len(lines) == 0 && http.NewResponseController(w).Flush() != nil {
			return
		}
		select {
		case <-beat:
			_, err = io.WriteString(out, "\n")
		case line, more := <-lines:
			if !more {
				return
			}
			err = json.NewEncoder(out).Encode(line)
		}
	}
}
