package state

import (
	"devctl/api"
	"devctl/internal/kinds/plan"
)

// maxInAssignment limits the bytes of shared files for an agent that needs them in each assignment.
const maxInAssignment = 1200 << 10 // etcd accepts 1.5 MiB of JSON

// SharedSize returns the bytes in the shared files of assignments. It counts each copy.
func SharedSize(all ...api.Assignment) (size int) {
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
func (s State) shares(node string) bool {
	record, _ := s.Node(node)
	return record.Shares && s.OlderMain() == ""
}

// OlderMain returns a main node that may read shared files as empty when it leads, or "". Once etcd has such a file, all were
// upgraded, so a silent one no longer counts.
func (s State) OlderMain() string {
	if s.Deployment == nil {
		return ""
	}
	for _, n := range s.Deployment.Nodes {
		if n.Role != api.RoleMain {
			continue
		}
		if record, live := s.Node(n.Name); !record.Shares && (live || len(s.Shared) == 0) {
			return n.Name
		}
	}
	return ""
}

// ForEtcd returns an assignment as etcd stores it, and adds the files that it then refers to to contents.
func (s State) ForEtcd(a api.Assignment, contents api.Contents) api.Assignment {
	if len(a.Shared) > 0 && s.shares(a.Node) {
		return contents.Take(a)
	}
	return a
}

// Oversized reports whether an operation must wait for an agent that fetches shared files.
func (s State) Oversized(op plan.Operation) bool {
	return op.Kind == plan.Put && SharedSize(op.Assignment) > maxInAssignment && !s.shares(op.Assignment.Node)
}
