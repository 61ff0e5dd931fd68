package kind

import (
	"net/http"

	"devctl/api"
)

// CheckRecovered refuses a request to a stack that still waits for the data of a backup. d may be nil.
func CheckRecovered(d *api.Deployment) error {
	if d == nil || d.Backups.Recovering == "" {
		return nil
	}
	return &api.Error{Status: http.StatusConflict, Message: "the stack still waits for the data of backup " + d.Backups.Recovering,
		Hint: "Run `devctl recover` again to continue, or `devctl destroy` to give up."}
}
