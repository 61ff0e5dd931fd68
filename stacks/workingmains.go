package stacks

import "devctl/internal/kinds"

const minWorkersKey = "devctl:nodes.worker.min"

// validateWorkingMains checks a spec without workers.
func (l *loader) validateWorkingMains() {
	s := l.spec
	if s.Nodes.Worker.Min > 0 || !l.sound("devctl:provider", minWorkersKey) {
		return
	}
	refuse := func(given bool, path string, value any, message string) {
		if given && l.sound(path) {
			l.invalid(path, value, "%s", message)
			l.unsound[path] = true
		}
	}
	if !s.MainsWork() {
		refuse(true, minWorkersKey, 0, "must be at least 1 on a cloud, whose main nodes run no services")
		return
	}
	const noWorkers = "must be left out in a stack without workers: its main nodes run the services"
	refuse(s.Nodes.Worker.Max > 0, "devctl:nodes.worker.max", s.Nodes.Worker.Max, noWorkers)
	refuse(s.source.has(autoscaleKey), autoscaleKey, "given", noWorkers)
	refuse(s.Redis.Shards > 0, "devctl:redis.shards", s.Redis.Shards,
		"must be 0 in a stack without workers: give services a Redis server with x-devctl.redis")

	const taken = "must be another port: the main nodes use this one"
	ports, stats := kinds.MainPorts(), s.Endpoint.StatsPort
	refuse(ports[stats] != "", "devctl:endpoint.statsPort", stats, taken)
	for _, listener := range kinds.Listeners(s.wanted()) {
		refuse(ports[listener.Port] != "", listener.Setting, listener.Port, taken)
	}
}
