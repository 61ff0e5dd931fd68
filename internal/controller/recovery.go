package controller

import (
	"net/http"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// checkRecovery lets only a new stack wait for the data of a backup, and gives it no services until that data is back.
func checkRecovery(req api.DeployRequest, now *api.Deployment) error {
	switch wanted := req.Deployment.Backups.Recovering; {
	case now == nil, req.Recovered && wanted == "":
		return nil
	case now.Backups.Recovering == "" && wanted != "":
		return &api.Error{Status: http.StatusConflict, Message: "the stack is not new, so it cannot be recovered from backup " + wanted,
			Hint: "`devctl backup restore` restores data into a stack that runs."}
	case now.Backups.Recovering == wanted && len(req.Deployment.Services) == 0:
		return nil
	}
	return kind.CheckRecovered(now)
}
