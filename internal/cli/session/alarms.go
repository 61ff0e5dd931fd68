package session

import (
	"context"

	"devctl/api"
)

// AlarmAPI is the part of a Cluster for alarms.
type AlarmAPI interface {
	Alarms(ctx context.Context) (api.Alarms, error)
	Silence(ctx context.Context, req api.SilenceRequest) (api.Silence, error)
	EndSilence(ctx context.Context, id string) error
	TestAlarm(ctx context.Context) (api.TestAlarmResponse, error)
	Shrink(ctx context.Context, service string) error
}
