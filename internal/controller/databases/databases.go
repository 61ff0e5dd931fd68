// Package databases guards the files of the databases that users run as their own services.
//
// It records for each volume which image, directory, passwords and hostname its files have met. Check refuses a deployment that
// does not fit them. The Guard lets a new image wait for a backup, and updates the record before that image starts.
package databases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// Secrets returns the value of a secret, or kind.ErrNoSecret.
type Secrets func(ctx context.Context, name string) (string, error)

// directoryOf returns where a server keeps its files, relative to its volume, or "" if that is unknown.
func directoryOf(ctx context.Context, server kinds.DatabaseServer, secrets Secrets) (string, error) {
	pgdata, err := reveal(ctx, server.Service.Environment["PGDATA"], secrets)
	switch {
	case errors.Is(err, kind.ErrNoSecret): // the service cannot start
		return "", nil
	case err != nil:
		return "", fmt.Errorf("read PGDATA of %s: %w", server.Service.Name, err)
	}
	return server.Directory(pgdata), nil
}

// reveal replaces the placeholders in a text.
func reveal(ctx context.Context, text string, secrets Secrets) (string, error) {
	for _, name := range secretref.Names(text) {
		value, err := secrets(ctx, name)
		if err != nil {
			return "", err
		}
		text = strings.ReplaceAll(text, secretref.Of(name), value)
	}
	return text, nil
}

// hostnameOf returns that of a server's first instance, or "" if its engine does not care.
func hostnameOf(server kinds.DatabaseServer) string {
	if !server.NamedAfterHost {
		return ""
	}
	return cmp.Or(server.Service.Network.Hostname, server.Service.Name+"-1")
}

// volumesOf returns the existing volumes with a server's files, those of all instances.
func volumesOf(s state.State, server kinds.DatabaseServer) (names []string) {
	for number := range max(1, server.Service.Instances) {
		name := server.VolumeOf(number + 1)
		if s.Volumes[name] != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// serversOf returns the servers of one service among all.
func serversOf(all []kinds.DatabaseServer, service string) []kinds.DatabaseServer {
	return lists.Filter(all, func(server kinds.DatabaseServer) bool { return server.Service.Name == service })
}

func allowCommand(d state.Database, change api.DatabaseChange) string {
	return fmt.Sprintf("devctl service allow %s %s", d.Service, change)
}
