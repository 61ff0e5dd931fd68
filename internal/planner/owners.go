package planner

import (
	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
)

// ObstaclesFor returns the Obstacles that keep one owner from deploying d. An app or an environment is not refused for
// those that the stack has without its services. worked are the services to which a rollback of any owner would return.
func ObstaclesFor(who owner.Owner, d api.Target, current []api.Assignment, worked []api.Service) []string {
	found := Obstacles(d, current)
	if len(found) > 0 && who != owner.Project {
		without := d
		without.Services = owner.In(d).Others(who, d.Services)
		found = lists.Without(found, Obstacles(without, current))
	}
	return append(found, kinds.Reserved(who, d, worked)...)
}

// Added returns those of a change's obstacles that the stack does not have before it. A refusal would not remove the
// others, and would keep users from stopping, repairing or rolling back any service.
func Added(obstacles []string, before api.Target, current []api.Assignment) []string {
	if len(obstacles) == 0 {
		return nil
	}
	return lists.Without(obstacles, Obstacles(before, current))
}
