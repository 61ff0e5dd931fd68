package stacks

//lint:file-ignore SA1019 this file keeps deprecated names working

import (
	"cmp"
	"encoding/json"

	"devctl/components"
)

// RedisOutput is the old name of EndpointOutput.
//
// Deprecated: Use EndpointOutput.
type RedisOutput = EndpointOutput

// endpoint returns the endpoint under either of its names.
func (o *Outputs) endpoint() EndpointOutput { return cmp.Or(o.Endpoint, o.Redis) }

// plainOutputs are Outputs without their JSON methods.
type plainOutputs Outputs

// MarshalJSON encodes the outputs, with Redis in place of an empty Endpoint.
func (o Outputs) MarshalJSON() ([]byte, error) {
	o.Endpoint = o.endpoint()
	return json.Marshal(plainOutputs(o))
}

// UnmarshalJSON decodes the outputs, and sets both Endpoint and Redis.
func (o *Outputs) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, (*plainOutputs)(o))
	o.Redis = o.Endpoint
	return err
}

// withAccess describes the firewall for implementations of components.Cloud that do not read Rules yet.
func (s *Spec) withAccess(args components.NetworkArgs) components.NetworkArgs {
	args.Access = components.Access{
		AdminCIDRs: s.AdminCIDRs, ClientCIDRs: s.Endpoint.ClientCIDRs,
		EndpointPort: s.Endpoint.Port, StatsPort: s.Endpoint.StatsPort, Shards: s.Redis.Shards,
	}
	return args
}
