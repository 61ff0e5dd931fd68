package components

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
)

// Authority is a stack's certificate authority, with the certificates that exist before any node. Every private key is
// a Pulumi secret. On every cloud, devctl's own provider provides this resource.
type Authority struct {
	pulumi.CustomResourceState

	CACert         pulumi.StringOutput    `pulumi:"caCert"`
	CAKey          pulumi.StringOutput    `pulumi:"caKey"`
	AdminCert      pulumi.StringOutput    `pulumi:"adminCert"`
	AdminKey       pulumi.StringOutput    `pulumi:"adminKey"`
	BootstrapCerts pulumi.StringMapOutput `pulumi:"bootstrapCerts"` // by role
	BootstrapKeys  pulumi.StringMapOutput `pulumi:"bootstrapKeys"`  // by role
}

// AuthorityType is the resource type of an Authority.
const AuthorityType = "devctl:pki:Authority"

// NewAuthority returns the certificate authority of a stack. It is created once and stored in the stack's state. If advance is the
// fingerprint of its pki.Bundle, it goes to the next phase of a rotation.
func NewAuthority(ctx *pulumi.Context, stack, advance string) (*Authority, error) {
	args := pulumi.Map{"stack": pulumi.String(stack)}
	if advance != "" {
		args["advance"] = pulumi.String(advance)
	}

	var a Authority
	err := Register(ctx, AuthorityType, "authority", args, &a,
		pulumi.AdditionalSecretOutputs([]string{"caKey", "nextKey", "adminKey", "bootstrapKeys"}))
	if err != nil {
		return nil, err
	}
	return &a, nil
}

// Bootstrap returns the certificate and the key with which nodes of a role join.
func (a *Authority) Bootstrap(role api.Role) (cert, key pulumi.StringOutput) {
	return a.BootstrapCerts.MapIndex(pulumi.String(role)), a.BootstrapKeys.MapIndex(pulumi.String(role))
}

// Password is a random or a given password.
type Password struct {
	pulumi.CustomResourceState

	Result pulumi.StringOutput `pulumi:"result"` // a Pulumi secret
}

// NewPassword returns a password that is created once and stored in the stack's state. If given is not nil, it is the
// password.
func NewPassword(ctx *pulumi.Context, name string, given pulumi.StringInput,
	opts ...pulumi.ResourceOption) (*Password, error) {
	args := pulumi.Map{"length": pulumi.Int(32)}
	if given != nil {
		args["value"] = pulumi.ToSecret(given)
	}

	var p Password
	err := Register(ctx, "devctl:pki:Password", name, args, &p,
		pulumi.Composite(opts...), pulumi.AdditionalSecretOutputs([]string{"result"}))
	if err != nil {
		return nil, err
	}
	return &p, nil
}
