package deploy

import (
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/controller/history"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

// getAssignments returns what the nodes have to run, as stored in etcd: with placeholders for secrets.
func (h API) getAssignments(w http.ResponseWriter, r *http.Request) error {
	out, err := h.assignedFor(r)
	if err != nil {
		return err
	}
	return sendAssigned(w, r, out)
}

// getServices returns what getAssignments does, but nothing about passwords: users may have chosen weak ones, and a hash
// helps to guess them.
func (h API) getServices(w http.ResponseWriter, r *http.Request) error {
	out, err := h.assignedFor(r)
	if err != nil {
		return err
	}
	out.Passwords = nil
	out.Assignments = slices.DeleteFunc(out.Assignments, kinds.ChecksPasswords)
	return sendAssigned(w, r, out)
}

// Assigned returns what the nodes have to run, and what a rollback may need.
func (h API) Assigned(ctx context.Context) (api.Assigned, error) {
	s, err := h.Read(ctx)
	if err != nil {
		return api.Assigned{}, h.Unavailable(ctx, err)
	}
	return h.assigned(ctx, s)
}

// assignedFor is Assigned with the revision, the project and the checkout of the request's app.
func (h API) assignedFor(r *http.Request) (api.Assigned, error) {
	s, err := h.Read(r.Context())
	if err != nil {
		return api.Assigned{}, h.Unavailable(r.Context(), err)
	}
	if s, err = server.ForApp(r, s); err != nil {
		return api.Assigned{}, err
	}
	if s.App() != "" {
		s.Project = ""
	}

	out, err := h.assigned(r.Context(), s)
	if err != nil {
		return out, err
	}
	if out.Checkout, err = history.Running(r.Context(), h.Store, s, kind.Caller(r)); err != nil {
		return out, h.Unavailable(r.Context(), err)
	}
	return out, nil
}

func (h API) assigned(ctx context.Context, s state.State) (api.Assigned, error) {
	out := s.Known()
	out.Live = append([]api.Identity{}, out.Live...) // an empty list is not null
	out.Assignments = append([]api.Assignment{}, out.Assignments...)
	slices.SortFunc(out.Assignments, func(a, b api.Assignment) int {
		return cmp.Or(planner.CompareNames(a.Node, b.Node), cmp.Compare(a.Unit, b.Unit))
	})

	out.Deployed = s.Base()
	out.Succeeded = s.Runs.Succeeded
	out.Project = s.Project
	out.Repository = string(s.AppRecords[s.App()].Repository)
	out.Commit = string(s.AppRecords[s.App()].Commit)
	if s.Worked != nil {
		out.Worked = s.Worked.Services
	}

	releases, err := history.OfAllApps(ctx, h.Store, s)
	if err != nil {
		return out, h.Unavailable(ctx, err)
	}
	out.Kept = history.ImagesOf(releases)
	for _, e := range out.Environments { // an older devctl then keeps their images too
		out.Kept = append(out.Kept, history.ImagesOf([]history.Release{{Services: e.Services}})...)
	}
	return out, nil
}

// maxInResponse limits the bytes of shared files for a client that needs them in each assignment.
const maxInResponse = 64 << 20

// sendAssigned responds in the smallest form that the client accepts.
func sendAssigned(w http.ResponseWriter, r *http.Request, out api.Assigned) error {
	if r.URL.Query().Has(api.SharedQuery) {
		out.Pack()
	}
	if state.SharedSize(out.Assignments...) > maxInResponse {
		return &api.Error{Status: http.StatusBadRequest, Message: "the stack is too large for a response with a copy of all files for each node",
			Hint: "Upgrade devctl, or add ?" + api.SharedQuery + " to the request."}
	}

	if !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		return server.Reply(w, out)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Encoding", "gzip")
	body, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	defer body.Close()
	_ = json.NewEncoder(body).Encode(out) // the client is gone
	return nil
}
