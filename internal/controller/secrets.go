package controller

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
	"devctl/internal/planner"
)

// keepCertificate creates the certificate that the load balancers show to clients, and replaces it in time. The agents read it twice
// a minute.
func (l *leader) keepCertificate(ctx context.Context, s state.State) error {
	if s.Deployment == nil || s.Deployment.Endpoint.Address == "" {
		return nil
	}
	names := append([]string{s.Deployment.Endpoint.Address}, s.Deployment.Endpoint.Names...)
	if len(s.Deployment.Endpoint.Servers) > 0 {
		names = append(names, s.Deployment.Endpoint.Public()...)
	}
	if !s.Deployment.Facts().Remote {
		names = append(names, "127.0.0.1") // for the clients of a gateway
	}
	names = append(names, "localhost") // older versions of pg for Node.js verify this name instead of an IP address
	reason := s.Endpoint.Due(l.con.authority.Cert, names, l.Now())
	if reason == "" {
		return nil
	}
	own, err := l.con.authority.Issue(pki.Profile{CommonName: names[0], Addresses: names, Server: true, Validity: l.con.config.Lifetime}, l.Now())
	if err != nil {
		return err
	}
	if err := l.Write(ctx, clientv3.OpPut(discovery.SecretKey(api.SecretEndpoint), own.Cert+own.Key)); err != nil {
		return fmt.Errorf("store the certificate of the endpoint: %w", err)
	}
	l.Log.Info("the endpoint has a new certificate", "reason", reason)
	return nil
}

// keepPasswords puts new passwords into use when all copies of the data accept them, and ends old ones when their time is over.
func (l *leader) keepPasswords(ctx context.Context, s *state.State) ([]api.Event, error) {
	if len(s.Passwords) == 0 {
		return nil, nil
	}
	seen := s.Observed()
	accepted := !slices.ContainsFunc(s.Operations(), func(op planner.Operation) bool { return kinds.ChecksPasswords(op.Assignment) }) &&
		!slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool { return kinds.ChecksPasswords(a) && !seen.Done(a) })
	deaf := slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool { return a.Service == api.ServiceBalancer && !seen.Done(a) })
	left, secrets, told := s.Passwords.Step(l.Now(), accepted, deaf)
	if reflect.DeepEqual(left, s.Passwords) {
		return nil, nil
	}
	writes := []clientv3.Op{clientv3.OpPut(discovery.PasswordsKey, state.Encode(left))}
	for name, value := range secrets {
		writes = append(writes, clientv3.OpPut(discovery.SecretKey(name), value))
	}
	same := clientv3.Compare(clientv3.ModRevision(discovery.PasswordsKey), "=", s.Replacing) // otherwise somebody sets another one right now
	done, err := l.Commit(ctx, []clientv3.Cmp{same}, writes...)
	if err != nil {
		return nil, fmt.Errorf("replace passwords: %w", err)
	}
	if !done {
		return nil, nil // the next pass continues
	}
	s.Passwords = left
	news := lists.Map(told, func(message string) api.Event { return api.Event{Level: kind.Info, Message: message} })
	return news, nil
}
