package postgrescmd

import (
	"context"
	"io"
	"math"
	"math/rand/v2"

	"devctl/api"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/session"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres/dump"
)

// entersMembers reports whether the user may run programs in the containers of a server. Others get a new container
// that logs in as the owner of one database.
func entersMembers(sess *session.Session) bool {
	return sess.Global.Access == "" || sess.Access.Role == api.Admin
}

// requestFor returns how an operator runs a program for a database on a node.
func requestFor(server api.PostgresAccess, node string, p dump.Program) api.ExecRequest {
	req := api.ExecRequest{Node: node, Name: server.Name + "/" + server.Database, Path: p.Staging}
	if p.Step != "" {
		req.Action = postgresservers.ExecImport
		req.Argv = []string{string(p.Step)}
		return req
	}
	req.Action = postgresservers.ExecClient
	req.Argv = p.Argv
	req.Number = 1 + rand.N[uint16](math.MaxUint16)
	return req
}

func execAsOperator(sess *session.Session, server api.PostgresAccess, node string) dump.Exec {
	return func(ctx context.Context, p dump.Program, in io.Reader, out, errs io.Writer) (int, error) {
		return nodecmd.ExecRelayed(ctx, sess, requestFor(server, node, p), in, out, errs)
	}
}
