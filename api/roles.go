package api

import "slices"

// Has reports whether the node does the work of a role. A main node that Works has two.
func (id Identity) Has(role Role) bool { return id.Role == role || id.Works && role == RoleWorker }

// Has is Identity.Has.
func (n NodeStatus) Has(role Role) bool { return Identity{Role: n.Role, Works: n.Works}.Has(role) }

// MainsWork reports whether the main nodes also do the work of workers. The stack then has no other nodes.
func (d *Deployment) MainsWork() bool {
	return d != nil && slices.ContainsFunc(d.Nodes, func(n Identity) bool { return n.Works })
}

// OneCopyRow names the rows among a status' Kinds with data that is on only one of several working main nodes.
const OneCopyRow = "one copy"

// UntilCopied ends the text of such a row if the stack creates another copy by itself.
const UntilCopied = "until a replica has its data"
