package compose

import (
	"devctl/api"
	"devctl/internal/kinds/services/containers"
)

// longGrace is the stop_grace_period, in seconds, from which a pause in each deploy deserves a note.
const longGrace = 30

// noteStops notes what would cut off or hold up the jobs of a service. written has its command with the values of secrets.
func (l *reader) noteStops(path string, s, written api.Service) {
	if s.Trigger != nil {
		return
	}

	if cause := containers.SwallowedSignal(written); cause != "" {
		key := ".command"
		if len(written.Command) == 0 {
			key = ".entrypoint"
		}
		l.note(path+key, "%s", cause)
	}
	if s.StopGrace >= longGrace && s.Instances == 1 && !s.StartFirst && s.MayStartFirst() && s.Order == "" {
		l.note(path+".stop_grace_period", "can pause the service for %ds in each deploy, because the old version stops first: "+
			"`deploy: {update_config: {order: start-first}}` avoids that", s.StopGrace)
	}
}
