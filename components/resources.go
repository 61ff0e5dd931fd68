package components

import (
	"fmt"
	"maps"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

// TypePrefix begins the types of devctl's component resources, and no others.
const TypePrefix = "devctl:index:"

// ClusterType is the type of the component that has all others.
const ClusterType = TypePrefix + "Cluster"

// NetworkComponent is a network with its firewall, as a component resource.
type NetworkComponent struct {
	pulumi.ResourceState
	Network
}

// NewNetwork creates a network. Call it first, because the cloud's other parts need it.
func NewNetwork(ctx *pulumi.Context, name string, cloud Cloud, args NetworkArgs,
	opts ...pulumi.ResourceOption) (*NetworkComponent, error) {
	if args.ID == nil {
		args.ID = pulumi.String(args.Stack)
	}

	c := &NetworkComponent{}
	return c, RegisterComponent(ctx, "Network", name, c, func(ctx *pulumi.Context) (err error) {
		c.Network, err = cloud.Network(ctx, args)
		return err
	}, opts...)
}

// EndpointComponent is a reserved address with its DNS name, as a component resource.
type EndpointComponent struct {
	pulumi.ResourceState
	Endpoint
}

// NewEndpoint reserves the address that moves between the load balancers.
func NewEndpoint(ctx *pulumi.Context, name string, cloud Cloud, args EndpointArgs,
	opts ...pulumi.ResourceOption) (*EndpointComponent, error) {
	c := &EndpointComponent{}
	return c, RegisterComponent(ctx, "Endpoint", name, c, func(ctx *pulumi.Context) (err error) {
		c.Endpoint, err = cloud.Endpoint(ctx, args)
		return err
	}, opts...)
}

// NodeGroupComponent is the machines of one role, as a component resource.
type NodeGroupComponent struct {
	pulumi.ResourceState
	NodeGroup
}

// NewNodeGroup creates the machines of one role. Call it after Cloud.Artifacts and NewEndpoint, once for each role.
func NewNodeGroup(ctx *pulumi.Context, name string, cloud Cloud, args NodeGroupArgs,
	opts ...pulumi.ResourceOption) (*NodeGroupComponent, error) {
	c := &NodeGroupComponent{}
	return c, RegisterComponent(ctx, "NodeGroup", name, c, func(ctx *pulumi.Context) (err error) {
		c.NodeGroup, err = cloud.NodeGroup(ctx, args)
		return err
	}, opts...)
}

// Keys of values in a context.
type (
	parentKey      struct{}
	insideKey      struct{}
	unprotectedKey struct{}
)

// RegisterComponent registers c with the type TypePrefix+kind. It then calls children with a context for Child.
// If c has the method SavedOutputs, the state gets its result.
func RegisterComponent(ctx *pulumi.Context, kind, name string, c pulumi.ComponentResource, children pulumi.RunFunc,
	opts ...pulumi.ResourceOption) error {
	// The options only tell Protect(false) from no option if it overrides an earlier one.
	options, err := pulumi.NewResourceOptions(pulumi.Protect(true), pulumi.Composite(opts...))
	if err != nil {
		return fmt.Errorf("read the options of %s %s: %w", kind, name, err)
	}
	if err := ctx.RegisterComponentResource(TypePrefix+kind, name, c, Child(ctx), pulumi.Composite(opts...)); err != nil {
		return fmt.Errorf("register %s %s: %w", kind, name, err)
	}

	inner := ctx.WithValue(parentKey{}, c)
	if !options.Protect {
		inner = inner.WithValue(unprotectedKey{}, true)
	}
	if err := children(inner); err != nil {
		return err
	}

	outputs := pulumi.Map{}
	if saver, saves := c.(interface{ SavedOutputs() pulumi.Map }); saves {
		maps.Copy(outputs, saver.SavedOutputs())
	}
	if err := ctx.RegisterResourceOutputs(c, outputs); err != nil {
		return fmt.Errorf("complete %s %s: %w", kind, name, err)
	}
	return nil
}

// HoldsData protects a resource that cannot be deleted or replaced without a loss of data, so Pulumi refuses both.
// It does nothing inside a component with pulumi.Protect(false). The cloud's driver lists these types.
func HoldsData(ctx *pulumi.Context) pulumi.ResourceOption {
	if ctx.Value(unprotectedKey{}) != nil {
		return pulumi.Composite()
	}
	return pulumi.Protect(true)
}

// Provider returns the provider that the caller has given to the component of ctx or to its parents, or nil. pkg is the
// name of a Pulumi package.
func Provider(ctx *pulumi.Context, pkg string) pulumi.ProviderResource {
	parent, found := ctx.Value(parentKey{}).(interface {
		GetProvider(token string) pulumi.ProviderResource
	})
	if !found {
		return nil
	}
	return parent.GetProvider(pkg + "::")
}

// Child puts a resource into the component that ctx belongs to, if any. A Cloud passes it to each of its resources.
//
// Its alias finds the resource in a state where it has no parent: that of an older devctl, or after devctl has adopted it.
func Child(ctx *pulumi.Context) pulumi.ResourceOption {
	parent, found := ctx.Value(parentKey{}).(pulumi.Resource)
	if !found {
		return pulumi.Composite()
	}
	return pulumi.Composite(pulumi.Parent(parent), pulumi.Aliases([]pulumi.Alias{{NoParent: pulumi.Bool(true)}}))
}

// Unmoved returns a context in which Register moves no resource. inside reports whether the state has it in a component.
func Unmoved(ctx *pulumi.Context, inside func(token, name string) bool) *pulumi.Context {
	return ctx.WithValue(insideKey{}, inside)
}

// Register registers a resource by its type token, such as devctl:pki:Password, as a Child. devctl's own provider has no SDK.
func Register(ctx *pulumi.Context, token, name string, inputs pulumi.Map, r pulumi.CustomResource,
	opts ...pulumi.ResourceOption) error {
	if inside, set := ctx.Value(insideKey{}).(func(string, string) bool); set && !inside(token, name) {
		ctx = ctx.WithValue(parentKey{}, nil)
	}

	if err := ctx.RegisterResource(token, name, inputs, r, Child(ctx), pulumi.Composite(opts...)); err != nil {
		return fmt.Errorf("register %s %s: %w", token, name, err)
	}
	return nil
}
