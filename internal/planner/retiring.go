package planner

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// The pages that an old version has just served still need it for their files. So its last instance retires before it
// stops: it keeps running, but the deployment is complete. See docs/dev/decisions/https.md.

// Retirement is how long the last old instance behind a host outlasts its last page.
const Retirement = 5 * time.Second

// MayRetire reports whether the operation deletes an instance that can keep running after its deployment. Only the
// proxies of hosts can tell versions apart, and nothing may write to a volume behind the back of the next command.
func MayRetire(op Operation) bool {
	a := op.Assignment
	if op.Kind != Delete || !fromCompose(a) || a.Retires() {
		return false
	}
	return len(a.Instance.SitePorts) > 0 && len(a.Instance.UDP) == 0 && len(a.Instance.Mounted()) == 0
}

// retireLast replaces the due deletions of the last old instances with notes that these retire.
func (r *round) retireLast(due []Operation) []Operation {
	for i, op := range due {
		if !r.retires(op) {
			continue
		}

		instance := *op.Assignment.Instance
		instance.Retiring = true
		a := op.Assignment
		a.Instance = &instance
		due[i] = Operation{Kind: Put, Assignment: a, Replaces: a.Hash, Reason: "it only serves the files of its pages"}
	}
	return due
}

// retires reports whether the operation is the last one of a new version with a check. Without a check, the old version
// has already run for the new one's probation.
func (r *round) retires(op Operation) bool {
	old := op.Assignment
	if !MayRetire(op) || !r.now.Done(old) || !slices.Contains(r.now.Changed, old.Service) {
		return false
	}

	otherChange := func(other Operation) bool {
		return fromCompose(other.Assignment) && !other.Notes() && refOf(other.Assignment) != refOf(old)
	}
	checkedSuccessor := func(a api.Assignment) bool {
		return fromCompose(a) && !r.deletes(a) && len(a.Instance.ReadyPorts) > 0
	}
	service := r.serviceOf(old)
	return !service.anyOperation(otherChange) && service.anyCurrent(checkedSuccessor)
}

// stillRetiring returns the retiring instances that stay for now, and the units that these need. One goes at once if
// its service changes again, because the proxies only know two versions. puts and wanted are those of the deployment.
func stillRetiring(d api.Target, have map[ref]api.Assignment, puts []Operation, wanted map[ref]bool) map[ref]bool {
	changing := map[string]bool{}
	for _, op := range puts {
		if fromCompose(op.Assignment) && !op.Notes() {
			changing[op.Assignment.Service] = true
		}
	}
	for at, a := range have {
		if !wanted[at] && !a.Retires() && fromCompose(a) {
			changing[a.Service] = true
		}
	}

	staying := map[ref]bool{}
	for at, a := range have {
		if !a.Retires() || changing[a.Service] || !takesInstances(d, a.Node) {
			continue
		}
		for ; at.unit != "" && !staying[at]; at.unit = have[at].Needs {
			staying[at] = true
		}
	}
	return staying
}

func takesInstances(d api.Target, node string) bool {
	return kind.HasNode(d.Nodes, node) && !slices.Contains(d.Drained, node) && !slices.Contains(d.Silent, node)
}

// withRetired adds the deletions of the instances whose retirement is over.
func withRetired(ops []Operation, now Observed) []Operation {
	for _, a := range now.Retired {
		planned := func(op Operation) bool { return refOf(op.Assignment) == refOf(a) }
		if !slices.ContainsFunc(ops, planned) {
			ops = append(slices.Clip(ops), Operation{Kind: Delete, Assignment: a, Reason: "its pages have their files"})
		}
	}
	return ops
}
