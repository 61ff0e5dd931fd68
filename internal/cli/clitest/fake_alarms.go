package clitest

import (
	"context"
	"slices"
	"time"

	"devctl/api"
)

// fakeAlarms changes the prepared list as the controllers would.
type fakeAlarms struct {
	AlarmList    api.Alarms
	AlarmRefusal error
	// AfterTest are the counts once a test alarm is sent.
	AfterTest []api.Delivery
}

func (f *fakeAlarms) Alarms(context.Context) (api.Alarms, error) { return f.AlarmList, f.AlarmRefusal }

func (f *fakeAlarms) Silence(_ context.Context, req api.SilenceRequest) (api.Silence, error) {
	s := api.Silence{Name: req.Name, Labels: req.Labels, Until: Time.Add(time.Duration(req.Seconds) * time.Second), Comment: req.Comment}
	s.ID = s.Selector()
	f.AlarmList.Silences = append(f.AlarmList.Silences, s)
	return s, f.AlarmRefusal
}

func (f *fakeAlarms) EndSilence(_ context.Context, id string) error {
	f.AlarmList.Silences = slices.DeleteFunc(slices.Clone(f.AlarmList.Silences), func(s api.Silence) bool { return s.ID == id })
	return f.AlarmRefusal
}

func (f *fakeAlarms) TestAlarm(context.Context) (api.TestAlarmResponse, error) {
	f.AlarmList.Deliveries = f.AfterTest
	return api.TestAlarmResponse{Receivers: f.AlarmList.Receivers}, f.AlarmRefusal
}

func (f *fakeAlarms) Shrink(_ context.Context, service string) error {
	delete(f.AlarmList.Grown, service)
	return f.AlarmRefusal
}
