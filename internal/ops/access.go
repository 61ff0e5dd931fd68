package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/pki"
	"devctl/stacks"
)

// AccessFile is the file of --access.
type AccessFile api.AccessFile

// Outputs returns the stack's outputs, as far as the file has them.
func (f AccessFile) Outputs() *stacks.Outputs {
	return &stacks.Outputs{
		Controllers: f.Controllers, CACert: f.CACert, AdminCert: f.Cert, AdminKey: f.Key,
		Nodes: f.Nodes, Directory: f.Directory, Endpoint: stacks.EndpointOutput{Address: f.Endpoint},
	}
}

// ReadAccess reads a file that Grant wrote. It refuses one that has expired.
func ReadAccess(file string, now time.Time) (f AccessFile, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return f, fmt.Errorf("read the file of --access: %w", err)
	}
	parsed, err := api.ParseAccess(file, text)
	if f = AccessFile(parsed); err != nil {
		return f, err
	}
	if !now.Before(f.Expires) {
		return f, WithNext(fmt.Errorf("the access of %s to stack %s ended at %s", f.Name, f.Stack, f.Expires.Local().Format(time.DateTime)),
			"ask an admin of the stack for a new file from `devctl access grant`")
	}
	return f, nil
}

// Grant gives a user access, and writes it to a new file. It creates the file first, because a grant ends the user's earlier access.
func (s Stack) Grant(ctx context.Context, req api.AccessRequest, out *stacks.Outputs, file string) (_ api.Access, err error) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return api.Access{}, WithNext(fmt.Errorf("write the access of %s: %w", req.Name, err), "use --file to write another file")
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
	if err := text.Encode(AccessFile{
		Format: version.AccessFormat, Stack: s.Name, Access: granted.Access, Controllers: out.Controllers, Endpoint: out.Endpoint.Address,
		CACert: out.CACert, Cert: granted.Certificate, Key: key, Nodes: nodes, Directory: out.Directory,
	}); err != nil {
		return api.Access{}, fmt.Errorf("write the access of %s: %w", req.Name, err)
	}
	return granted.Access, nil
}
