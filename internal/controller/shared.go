package controller

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/plan"
)

// Limits for the bytes of shared files, for those who need a copy in each assignment.
const (
	maxInAssignment = 1200 << 10 // etcd accepts 1.5 MiB of JSON
	maxInResponse   = 64 << 20
)

// sharedSize returns the bytes in the shared files of assignments. It counts each copy.
func sharedSize(all ...api.Assignment) (size int) {
	for _, a := range all {
		for _, f := range a.Files {
			if a.Shared[f.Path] != "" {
				size += len(f.Content)
			}
		}
	}
	return size
}

// shares reports whether a node's agent is known to fetch shared files, and each controller too.
func (s state) shares(node string) bool {
	record, _ := s.node(node)
	return record.Shares && s.olderMain() == ""
}

// olderMain returns a main node that may read shared files as empty when it leads, or "". Once etcd has such a file, all were
// upgraded, so a silent one no longer counts.
func (s state) olderMain() string {
	if s.deployment == nil {
		return ""
	}
	for _, n := range s.deployment.Nodes {
		if n.Role != api.RoleMain {
			continue
		}
		if record, live := s.node(n.Name); !record.Shares && (live || len(s.shared) == 0) {
			return n.Name
		}
	}
	return ""
}

// forEtcd returns an assignment as etcd stores it, and adds the files that it then refers to to contents.
func (s state) forEtcd(a api.Assignment, contents api.Contents) api.Assignment {
	if len(a.Shared) > 0 && s.shares(a.Node) {
		return contents.Take(a)
	}
	return a
}

// oversized reports whether an operation must wait for an agent that fetches shared files.
func (s state) oversized(op plan.Operation) bool {
	return op.Kind == plan.Put && sharedSize(op.Assignment) > maxInAssignment && !s.shares(op.Assignment.Node)
}

// sizeProblems returns the live nodes whose agents are too old for the size of the stack.
func (s state) sizeProblems() (out []string) {
	for _, op := range s.operations() {
		if !s.oversized(op) {
			continue
		}
		if main := s.olderMain(); main != "" {
			return []string{"the routes to this many instances wait for " + main + ", which is silent or runs an older devctl; `devctl outdated` lists old nodes"}
		}
		if n, live := s.node(op.Assignment.Node); live {
			out = append(out, fmt.Sprintf("%s runs an older devctl, which cannot get the routes to this many instances; `devctl roll` replaces it", n.Name))
		}
	}
	return out
}

// share stores the shared files of the operations, and returns the operations in the form for etcd.
func (l *leader) share(ctx context.Context, s state, ops []plan.Operation) ([]plan.Operation, error) {
	ops, contents := slices.Clone(ops), api.Contents{}
	for i, op := range ops {
		if op.Kind == plan.Put {
			ops[i].Assignment = s.forEtcd(op.Assignment, contents)
		}
	}
	for hash, content := range contents {
		if key := discovery.SharedKey(hash); !s.shared[key] {
			if err := l.write(ctx, clientv3.OpPut(key, discovery.EncodeContent(content))); err != nil {
				return nil, fmt.Errorf("write a shared file: %w", err)
			}
		}
	}
	return ops, nil
}

// forgetShared deletes the shared files that no assignment has.
func (l *leader) forgetShared(ctx context.Context, s state) error {
	unused := maps.Clone(s.shared)
	for _, a := range s.assignments {
		for _, hash := range a.Shared {
			delete(unused, discovery.SharedKey(hash))
		}
	}
	for key := range unused {
		if err := l.write(ctx, clientv3.OpDelete(key)); err != nil {
			return fmt.Errorf("delete a shared file: %w", err)
		}
	}
	return nil
}

// sendAssigned responds in the smallest form that the client accepts.
func sendAssigned(w http.ResponseWriter, r *http.Request, out api.Assigned) error {
	if r.URL.Query().Has(api.SharedQuery) {
		out.Pack()
	}
	if sharedSize(out.Assignments...) > maxInResponse {
		return &api.Error{Status: http.StatusBadRequest, Message: "the stack is too large for a response with a copy of all files for each node",
			Hint: "Upgrade devctl, or add ?" + api.SharedQuery + " to the request."}
	}
	if !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		httpbody.WriteJSON(w, http.StatusOK, out)
		return nil
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Encoding", "gzip")
	body, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
	defer body.Close()
	_ = json.NewEncoder(body).Encode(out) // the client is gone
	return nil
}
