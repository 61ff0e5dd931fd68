package units

// Bridge returns a service that runs a subcommand of devctld between local clients and etcd. It can only read the node's files.
func Bridge(subcommand string, args ...string) Service {
	s := daemon(subcommand)
	s.Start = append(s.Start, args...)
	s.Environment = small
	s.StartTimeout = "1min"
	s.hardening = append(hardening(nil, nil), setting{"OOMScoreAdjust", "-500"}) // as for the agent
	return s
}
