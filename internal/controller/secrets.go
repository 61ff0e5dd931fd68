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

// keepCertificate creates the certificate that the load balancers show to clients, and replaces it in time. The agents
// read it twice a minute.
func (l *leader) keepCertificate(ctx context.Context, cluster state.State) error {
	if cluster.Deployment == nil || cluster.Deployment.Endpoint.Address == "" {
		return nil
	}

	names := endpointNames(*cluster.Deployment)
	reason := cluster.Endpoint.Due(l.con.authority.Cert, names, l.Now())
	if reason == "" {
		return nil
	}

	profile := pki.Profile{CommonName: names[0], Addresses: names, Server: true, Validity: l.con.config.Lifetime}
	issued, err := l.con.authority.Issue(profile, l.Now())
	if err != nil {
		return err
	}
	if err := l.Write(ctx, clientv3.OpPut(discovery.SecretKey(api.SecretEndpoint), issued.Cert+issued.Key)); err != nil {
		return fmt.Errorf("store the certificate of the endpoint: %w", err)
	}
	l.Log.Info("the endpoint has a new certificate", "reason", reason)
	return nil
}

// endpointNames returns the names and addresses under which clients reach the endpoint. Its own address is the first.
func endpointNames(deployment api.Deployment) []string {
	endpoint := deployment.Endpoint
	names := append([]string{endpoint.Address}, endpoint.Names...)
	if len(endpoint.Servers) > 0 {
		names = append(names, endpoint.Public()...)
	}
	if !deployment.Facts().Remote {
		names = append(names, "127.0.0.1") // for the clients of a gateway
	}
	return append(names, "localhost") // older versions of pg for Node.js verify this name instead of an IP address
}

// keepPasswords puts new passwords into use when all members accept them, and removes old ones when they expire.
func (l *leader) keepPasswords(ctx context.Context, cluster *state.State) ([]api.Event, error) {
	if len(cluster.Passwords) == 0 {
		return nil, nil
	}

	observed := cluster.Observed()
	changesPending := slices.ContainsFunc(cluster.Operations(), func(op planner.Operation) bool {
		return kinds.ChecksPasswords(op.Assignment)
	})
	accepted := !changesPending && !slices.ContainsFunc(cluster.Assignments, func(a api.Assignment) bool {
		return kinds.ChecksPasswords(a) && !observed.Done(a)
	})
	balancerBehind := slices.ContainsFunc(cluster.Assignments, func(a api.Assignment) bool {
		return a.Service == api.ServiceBalancer && !observed.Done(a)
	})

	remaining, secrets, messages := cluster.Passwords.Step(l.Now(), accepted, balancerBehind)
	if reflect.DeepEqual(remaining, cluster.Passwords) {
		return nil, nil
	}

	writes := []clientv3.Op{clientv3.OpPut(discovery.PasswordsKey, state.Encode(remaining))}
	for name, value := range secrets {
		writes = append(writes, clientv3.OpPut(discovery.SecretKey(name), value))
	}
	// If the key has changed, somebody is setting another password right now.
	unchanged := clientv3.Compare(clientv3.ModRevision(discovery.PasswordsKey), "=", cluster.Replacing)
	done, err := l.Commit(ctx, []clientv3.Cmp{unchanged}, writes...)
	if err != nil {
		return nil, fmt.Errorf("replace passwords: %w", err)
	}
	if !done {
		return nil, nil // the next pass continues
	}

	cluster.Passwords = remaining
	emitted := lists.Map(messages, func(message string) api.Event { return api.Event{Level: kind.Info, Message: message} })
	return emitted, nil
}
