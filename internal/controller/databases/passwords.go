package databases

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/api/secrettext"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// plainPasswords returns each password that a server only reads on an empty directory, by its variable. A password may
// move between a variable, a secret and a file.
func plainPasswords(ctx context.Context, server kinds.DatabaseServer, secrets Secrets) (map[string]string, error) {
	passwords := map[string]string{}
	for variable, text := range server.Service.Environment {
		if !server.IsPassword(variable) {
			continue
		}

		value, err := reveal(ctx, text, secrets)
		name, inFile := strings.CutSuffix(variable, "_FILE")
		if inFile && err == nil {
			file, _ := lists.Find(server.Service.Files, func(f api.File) bool { return f.Path == value })
			value, err = reveal(ctx, file.Content, secrets)
			value = strings.TrimRight(value, "\n")
		}

		switch {
		case errors.Is(err, kind.ErrNoSecret): // the service cannot start
		case err != nil:
			return nil, fmt.Errorf("read %s of %s: %w", variable, server.Service.Name, err)
		case value != "": // a file may be in the image, or in a volume
			passwords[name] = value
		}
	}
	return passwords, nil
}

// passwordsOf returns the hashes of plainPasswords.
func passwordsOf(ctx context.Context, server kinds.DatabaseServer, secrets Secrets) (map[string]string, error) {
	passwords, err := plainPasswords(ctx, server, secrets)
	for variable, value := range passwords {
		passwords[variable] = hashOf(server, value)
	}
	return passwords, err
}

func hashOf(server kinds.DatabaseServer, password string) string {
	return api.ServiceHash([]byte(server.Volume.Name), password)
}

// hasPassword reports whether a database has a password. An engine may have several names for one variable.
func hasPassword(d state.Database, variable, hash string) bool {
	if known, found := d.Passwords[variable]; found {
		return known == hash
	}
	return slices.Contains(slices.Collect(maps.Values(d.Passwords)), hash)
}

// KeepPasswords returns earlier services of the state's owner with the passwords that its databases have got since. The old
// ones no longer work. All other values return, because one of them may be what has failed.
func KeepPasswords(ctx context.Context, s state.State, earlier []api.Service, secrets Secrets) ([]api.Service, error) {
	now := slices.Clone(s.Own(s.Deployment.Services))
	passwords, err := newPasswords(ctx, s, earlier, now, secrets)
	if err != nil || len(passwords) == 0 {
		return earlier, err
	}

	for i, service := range now {
		if service.Trigger.Once() { // another version of it would run again
			now[i].SecretTexts = nil
			continue
		}
		if now[i].SecretTexts, err = textsWith(ctx, service, passwords, secrets); err != nil {
			return nil, err
		}
	}
	return secrettext.KeepPresent(earlier, now), nil
}

// newPasswords returns the passwords that databases have, and that earlier services lack.
func newPasswords(ctx context.Context, s state.State, earlier, now []api.Service, secrets Secrets) (out []string, _ error) {
	before := kinds.DatabaseServers(earlier)
	for _, server := range kinds.DatabaseServers(now) {
		d := s.Databases[server.Volume.Name]
		old, found := lists.Find(before, func(old kinds.DatabaseServer) bool { return old.Volume.Name == server.Volume.Name })
		if !found || !d.Served {
			continue
		}

		had, oldErr := plainPasswords(ctx, old, secrets)
		has, err := plainPasswords(ctx, server, secrets)
		if err := errors.Join(oldErr, err); err != nil {
			return nil, err
		}
		for variable, password := range has {
			accepted := d.Allows(api.NewPassword) || hasPassword(d, variable, hashOf(server, password))
			if accepted && had[variable] != "" && had[variable] != password {
				out = append(out, password)
			}
		}
	}
	return out, nil
}

// textsWith returns the variables, files and secret texts of a service that contain one of the passwords, also in a URL.
func textsWith(ctx context.Context, service api.Service, passwords []string, secrets Secrets) (out []string, _ error) {
	texts := slices.Concat(
		service.SecretTexts,
		slices.Collect(maps.Values(service.Environment)),
		lists.Map(service.Files, func(f api.File) string { return f.Content }),
	)
	for _, text := range lists.Union(texts) {
		value, err := reveal(ctx, text, secrets)
		if err != nil && !errors.Is(err, kind.ErrNoSecret) {
			return nil, fmt.Errorf("read the secrets of %s: %w", service.Name, err)
		}

		decoded, _ := url.PathUnescape(value) // most values are not URLs
		isIn := func(password string) bool {
			return strings.Contains(value, password) || strings.Contains(decoded, password)
		}
		if slices.ContainsFunc(passwords, isIn) {
			out = append(out, text)
		}
	}
	return out, nil
}
