package provider

import (
	"context"
	"crypto/rand"
	"fmt"
	"math/big"
	"time"

	p "github.com/pulumi/pulumi-go-provider"
	"github.com/pulumi/pulumi-go-provider/infer"

	"devctl/api"
	"devctl/internal/pki"
)

// authority is the certificate authority of a stack. It signs certificates for users and for new machines.
type authority struct{}

type authorityArgs struct {
	Stack string `pulumi:"stack"`
	// Advance is the fingerprint of the bundle that should go to its next phase. So a repeated update cannot skip a phase.
	Advance *string `pulumi:"advance,optional"`
}

func (args authorityArgs) advances(have authorityState) bool {
	return args.Advance != nil && *args.Advance == pki.Bundle(have.CACert).Fingerprint()
}

type authorityState struct {
	authorityArgs
	CACert         string            `pulumi:"caCert"` // a pki.Bundle
	CAKey          string            `pulumi:"caKey" provider:"secret"`
	NextKey        *string           `pulumi:"nextKey,optional" provider:"secret"` // only in the phase pki.Added
	AdminCert      string            `pulumi:"adminCert"`
	AdminKey       string            `pulumi:"adminKey" provider:"secret"`
	BootstrapCerts map[string]string `pulumi:"bootstrapCerts"` // by role
	BootstrapKeys  map[string]string `pulumi:"bootstrapKeys" provider:"secret"`
}

func (*authority) Annotate(a infer.Annotator) { a.SetToken("pki", "Authority") }

// Create creates all keys. There is no Delete, because the keys only exist in the state.
func (authority) Create(_ context.Context, req infer.CreateRequest[authorityArgs]) (infer.CreateResponse[authorityState], error) {
	resp := infer.CreateResponse[authorityState]{ID: req.Inputs.Stack, Output: authorityState{authorityArgs: req.Inputs}}
	if req.DryRun {
		return resp, nil
	}
	now := time.Now()
	ca, err := pki.NewAuthority(req.Inputs.Stack, now)
	if err != nil {
		return resp, err
	}
	resp.Output, err = issue(req.Inputs, ca, now)
	return resp, err
}

// issue returns the state with an authority, and with all certificates that it issues before there are machines. They are
// valid as long as the authority. Machines renew their own certificates.
func issue(args authorityArgs, ca pki.Pair, now time.Time) (authorityState, error) {
	out := authorityState{
		authorityArgs: args, CACert: ca.Cert, CAKey: ca.Key, BootstrapCerts: map[string]string{}, BootstrapKeys: map[string]string{},
	}
	admin, err := ca.Issue(pki.Profile{CommonName: "admin", Organization: "devctl:admin", Client: true, Validity: pki.AuthorityValidity}, now)
	if err != nil {
		return out, err
	}
	out.AdminCert, out.AdminKey = admin.Cert, admin.Key
	for _, role := range api.Roles() {
		pair, err := ca.Issue(pki.Profile{
			CommonName: "bootstrap-" + string(role), Organization: "devctl:bootstrap", Client: true, Validity: pki.AuthorityValidity,
		}, now)
		if err != nil {
			return out, err
		}
		out.BootstrapCerts[string(role)], out.BootstrapKeys[string(role)] = pair.Cert, pair.Key
	}
	return out, nil
}

// Diff requests an update for a rotation, and when the authority has reached half of its lifetime. Older versions of devctl
// created authorities that last only ten years. They change together with the machines, which a new version replaces anyway.
func (authority) Diff(_ context.Context, req infer.DiffRequest[authorityArgs, authorityState]) (infer.DiffResponse, error) {
	diff := differences{}
	diff.note("stack", req.Inputs.Stack != req.State.Stack, replaced())
	expires, err := pki.Pair{Cert: req.State.CACert}.Expires()
	if err != nil {
		return infer.DiffResponse{}, fmt.Errorf("read the stack's authority: %w", err)
	}
	aged := time.Until(expires) < pki.AuthorityValidity/2 && pki.Bundle(req.State.CACert).Phase() == pki.Single
	diff.note("caCert", aged || req.Inputs.advances(req.State), p.PropertyDiff{Kind: p.Update})
	return infer.DiffResponse{HasChanges: len(diff) > 0, DetailedDiff: diff}, nil
}

// Update advances or extends the authority. A preview keeps the old one: new keys would differ between a saved plan and its check.
func (authority) Update(_ context.Context, req infer.UpdateRequest[authorityArgs, authorityState]) (infer.UpdateResponse[authorityState], error) {
	if req.DryRun {
		return infer.UpdateResponse[authorityState]{Output: req.State}, nil
	}
	now := time.Now()
	ca := pki.Authorities{Cert: req.State.CACert, Key: req.State.CAKey}
	if req.State.NextKey != nil {
		ca.NextKey = *req.State.NextKey
	}
	var err error
	if req.Inputs.advances(req.State) {
		ca, err = ca.Advance(now)
	} else {
		ca.Pair, err = ca.Extend(now)
	}
	if err != nil {
		return infer.UpdateResponse[authorityState]{}, err
	}
	out, err := issue(req.Inputs, ca.Pair, now)
	if ca.NextKey != "" {
		out.NextKey = &ca.NextKey
	}
	return infer.UpdateResponse[authorityState]{Output: out}, err
}

// password is a random or a given password.
type password struct{}

type passwordArgs struct {
	Length int `pulumi:"length"` // only for random ones
	// Value is the desired password. Without one, an existing password is kept and a new one is random.
	Value *string `pulumi:"value,optional" provider:"secret"`
}

type passwordState struct {
	passwordArgs
	Result string `pulumi:"result" provider:"secret"`
}

func (*password) Annotate(a infer.Annotator) { a.SetToken("pki", "Password") }

// alphabet contains only characters that need no quotes in shells, URLs, environment files and configuration files.
const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

// Create generates the password, unless one is given.
func (password) Create(_ context.Context, req infer.CreateRequest[passwordArgs]) (infer.CreateResponse[passwordState], error) {
	resp := infer.CreateResponse[passwordState]{ID: req.Name, Output: passwordState{passwordArgs: req.Inputs}}
	if req.Inputs.Value != nil {
		resp.Output.Result = *req.Inputs.Value
		return resp, nil
	}
	if req.DryRun {
		return resp, nil
	}
	drawn := make([]byte, req.Inputs.Length)
	for i := range drawn {
		n, err := rand.Int(rand.Reader, big.NewInt(int64(len(alphabet))))
		if err != nil {
			return resp, fmt.Errorf("generate password %q: %w", req.Name, err)
		}
		drawn[i] = alphabet[n.Int64()]
	}
	resp.Output.Result = string(drawn)
	return resp, nil
}

// Update sets the given password.
func (password) Update(_ context.Context, req infer.UpdateRequest[passwordArgs, passwordState]) (infer.UpdateResponse[passwordState], error) {
	out := passwordState{passwordArgs: req.Inputs, Result: req.State.Result}
	if req.Inputs.Value != nil {
		out.Result = *req.Inputs.Value
	}
	return infer.UpdateResponse[passwordState]{Output: out}, nil
}

// Diff compares the desired value with the current password, not with the previous input. If a machine has no imported
// password, it therefore changes nothing.
func (password) Diff(_ context.Context, req infer.DiffRequest[passwordArgs, passwordState]) (infer.DiffResponse, error) {
	diff := differences{}
	diff.note("length", req.Inputs.Length != req.State.Length, replaced())
	if wanted := req.Inputs.Value; wanted != nil && *wanted != req.State.Result {
		diff["value"] = changed()
	}
	return infer.DiffResponse{HasChanges: len(diff) > 0, DetailedDiff: diff}, nil
}
