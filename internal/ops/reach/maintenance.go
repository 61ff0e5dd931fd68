package reach

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/web/maintenancemode"
	"devctl/internal/ops"
)

// MaintenanceAPI is the part of the controllers' API for maintenance mode.
type MaintenanceAPI interface {
	SetMaintenanceMode(ctx context.Context, req api.MaintenanceModeRequest) (api.MaintenanceMode, error)
	MaintenanceMode(ctx context.Context) (api.MaintenanceMode, error)
}

// Maintenance switches the maintenance mode of a stack.
type Maintenance struct {
	Stack   ops.Stack
	API     MaintenanceAPI
	Timeout time.Duration
}

// On returns when all proxies show the page. It returns the team's link for each of the hostnames. Only these have the key.
func (m Maintenance) On(ctx context.Context, hosts []string, message string) (changed, links []string, _ error) {
	key := rand.Text()
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	mode, err := m.set(ctx, api.MaintenanceModeRequest{On: true, Hosts: hosts, Message: message, KeyHash: hash})
	for _, host := range mode.Changed {
		links = append(links, maintenancemode.Link(host, key))
	}
	return mode.Changed, links, err
}

// Off returns when all proxies lead to the services again.
func (m Maintenance) Off(ctx context.Context, hosts []string) (api.MaintenanceMode, error) {
	return m.set(ctx, api.MaintenanceModeRequest{Hosts: hosts})
}

func (m Maintenance) set(ctx context.Context, req api.MaintenanceModeRequest) (api.MaintenanceMode, error) {
	mode, err := m.API.SetMaintenanceMode(ctx, req)
	if err != nil {
		return mode, err
	}

	ctx, cancel := context.WithTimeout(ctx, m.Timeout)
	defer cancel()
	for len(mode.Waiting) > 0 {
		if !m.Stack.Pause(ctx, pause) {
			nodes := strings.Join(mode.Waiting, ", ")
			err := fmt.Errorf("the change is stored, but the proxy on %s has not followed yet: %w", nodes, context.Cause(ctx))
			return mode, ops.WithNext(err, "%s shows why", "status")
		}
		if latest, err := m.API.MaintenanceMode(ctx); err == nil { // another controller may answer next time
			mode.Waiting = latest.Waiting
		}
	}
	return mode, nil
}
