package servers

import "context"

// connect gives a server its address in the private network.
func connect(ctx context.Context, _ Group, s Server) error {
	return s.Host().Run(ctx, nil, nil, "ip", "address", "replace", s.Address, "dev", "lo")
}
