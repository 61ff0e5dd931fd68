// Package access gives users their ways into a stack: access files, routes for SSH, and forwarded ports.
package access

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/version"
	"devctl/internal/kinds/observability/monitoring"
	"devctl/internal/ops"
	"devctl/internal/pki"
	"devctl/stacks"
)

// File is the file of --access.
type File api.AccessFile

// Read reads a file that Grant wrote. It refuses one that has expired.
func Read(file string, now time.Time) (f File, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return f, fmt.Errorf("read the file of --access: %w", err)
	}
	parsed, err := api.ParseAccess(file, text)
	if f = File(parsed); err != nil {
		return f, err
	}
	if !now.Before(f.Expires) {
		return f, ops.WithNext(fmt.Errorf("the access of %s to stack %s ended at %s", f.Name, f.Stack, f.Expires.Local().Format(time.DateTime)),
			"ask an admin of the stack for a new file from `devctl access grant`")
	}
	return f, nil
}

// Outputs returns the stack's outputs, as far as the file has them.
func (f File) Outputs() *stacks.Outputs {
	return &stacks.Outputs{
		Controllers: f.Controllers, CACert: f.CACert, AdminCert: f.Cert, AdminKey: f.Key,
		Nodes: f.Nodes, Directory: f.Directory, Endpoint: stacks.EndpointOutput{Address: f.Endpoint},
		Addresses: f.Addresses,
	}
}

// Grant gives a user access, and writes it to a new file. It creates the file first, because a grant ends the user's earlier access.
func Grant(ctx context.Context, s ops.Stack, req api.AccessRequest, out *stacks.Outputs, file string) (_ api.Access, err error) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return api.Access{}, ops.WithNext(fmt.Errorf("write the access of %s: %w", req.Name, err), "use --file to write another file")
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			err = errors.Join(err, os.Remove(file))
		}
	}()
	csr, key, err := pki.NewRequest(api.UserPrefix + req.Name)
	if err != nil {
		return api.Access{}, err
	}
	req.CSR = csr
	granted, err := s.API.Grant(ctx, req)
	if err != nil {
		return api.Access{}, err
	}
	var nodes map[string]string
	if granted.SSHKeys != "" {
		nodes = out.Nodes
	}
	text := json.NewEncoder(f)
	text.SetIndent("", "  ")
	if err := text.Encode(File{
		Format: version.AccessFormat, Stack: s.Name, Access: granted.Access, Controllers: out.Controllers, Endpoint: out.Endpoint.Address,
		CACert: out.CACert, Cert: granted.Certificate, Key: key, Nodes: nodes, Directory: out.Directory,
		Addresses: out.Addresses,
	}); err != nil {
		return api.Access{}, fmt.Errorf("write the access of %s: %w", req.Name, err)
	}
	return granted.Access, nil
}

// WriteScrapeConfig writes the files with which a Prometheus uses this access into a folder, and returns the path of the configuration.
// It only replaces files that it has written itself.
func (f File) WriteScrapeConfig(dir string) (string, error) {
	config, files := filepath.Join(dir, monitoring.OutsideConfig), monitoring.OutsideFiles(api.AccessFile(f))
	if old, _ := os.ReadFile(config); !bytes.HasPrefix(old, []byte(monitoring.OutsideHeader)) {
		for _, file := range files {
			if _, err := os.Lstat(filepath.Join(dir, file.Name)); err == nil {
				return "", ops.WithNext(fmt.Errorf("%s already has a %s that is not from devctl", dir, file.Name), "use another folder")
			}
		}
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create the folder for Prometheus: %w", err)
	}
	for _, file := range slices.Backward(files) { // the configuration first, so that a second attempt recognizes the folder
		if err := atomicfile.Write(filepath.Join(dir, file.Name), []byte(file.Content), 0o600); err != nil {
			return "", err
		}
	}
	return config, nil
}
