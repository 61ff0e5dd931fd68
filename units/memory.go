package units

import "devctl/api"

// LimitMemory lets the kernel end the service if it needs more than this many bytes.
func (s *Service) LimitMemory(bytes int64) {
	s.hardening = append(s.hardening, quotas(api.Service{Memory: bytes})...)
}
