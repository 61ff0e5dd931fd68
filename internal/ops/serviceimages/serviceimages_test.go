package serviceimages

import (
	"fmt"
	"testing"
	"time"

	"devctl/api"
	"devctl/images"
)

func TestInheritChecks(t *testing.T) {
	t.Parallel()
	read := func(images.Service) (*api.HealthCheck, bool, error) {
		return &api.HealthCheck{Command: []string{"check"}, Retries: 5}, true, nil
	}
	running := &api.Deployment{Services: []api.Service{{Name: "web", Image: "one"}}}
	for _, step := range []struct {
		name, image string
		use         images.CheckUse
		read        checkReader
		want        string
	}{
		{"it runs without a check", "one", images.CheckUse{}, read, "<nil>"},
		{"a new image", "two", images.CheckUse{}, read, "&{[check] 30s 30s 5 0s 0s}"},
		{"a machine without the image", "two", images.CheckUse{Retries: 2}, Inheritance{}.storedChecks(t.Context()), "&{[check] 30s 30s 2 0s 0s}"},
		{"turned off", "two", images.CheckUse{Off: true}, read, "<nil>"},
		{"turned on again", "two", images.CheckUse{}, read, "&{[check] 30s 30s 5 0s 0s}"},
	} {
		services := []api.Service{{Name: "web", Image: step.image, Origin: &api.Origin{}}}
		err := inheritChecks(services, []images.Service{{Check: step.use}}, running, step.read)
		if got := fmt.Sprint(services[0].Health); got != step.want || err != nil {
			t.Fatalf("%s: %s, %v, want %s", step.name, got, err, step.want)
		}
		running.Services = services
	}
}

func TestOwnTestKeepsTimesOfImage(t *testing.T) {
	t.Parallel()
	read := func(images.Service) (*api.HealthCheck, bool, error) {
		return &api.HealthCheck{Command: []string{"check"}, Interval: 2 * time.Second, Retries: 20, StartPeriod: 10 * time.Minute}, true, nil
	}
	use := images.CheckUse{Interval: 5 * time.Second}
	own := use.Apply(&api.HealthCheck{Command: []string{"own"}})
	running := &api.Deployment{Services: []api.Service{{Name: "web", Image: "one", Health: own}}}

	for _, step := range []struct {
		name, image string
		read        checkReader
		want        string
	}{
		{"a running image is not restarted for it", "one", read, "&{[own] 5s 30s 3 0s 0s}"},
		{"a new image", "two", read, "&{[own] 5s 30s 20 10m0s 0s}"},
		{"a machine without the image", "two", Inheritance{}.storedChecks(t.Context()), "&{[own] 5s 30s 20 10m0s 0s}"},
	} {
		services := []api.Service{{Name: "web", Image: step.image, Origin: &api.Origin{}, Health: own}}
		err := inheritChecks(services, []images.Service{{Check: use}}, running, step.read)
		if got := fmt.Sprint(services[0].Health); got != step.want || err != nil {
			t.Fatalf("%s: %s, %v, want %s", step.name, got, err, step.want)
		}
		running.Services = services
	}
}

// TestRemovedStartFirst checks that a service with a volume stops first as soon as its file no longer says otherwise.
func TestRemovedStartFirst(t *testing.T) {
	t.Parallel()
	web := api.Service{Name: "web", Volumes: []api.Volume{{Name: "files", Target: "/files"}}, StartFirst: true}
	running := &api.Deployment{Services: []api.Service{web}}
	web.StartFirst = false
	web.Order = api.OrderOfStack
	services := []api.Service{web}
	Inheritance{Running: running}.keepOrders(services)
	if services[0].StartFirst {
		t.Error("it still starts first")
	}
}

func TestCheckGetsPortOfImage(t *testing.T) {
	t.Parallel()
	services := []api.Service{{
		Name:   "web",
		Origin: &api.Origin{Image: &api.Pin{ID: "1"}},
		Sites:  []api.Site{{Host: "a.test"}},
		Check:  &api.URLCheck{Port: api.HTTPPort, Path: "/up", Host: "a.test"},
	}}
	running := &api.Deployment{Services: []api.Service{{Name: "web", Ports: []api.ServicePort{{Target: 3000}}}}}
	_, err := Inheritance{Running: running}.Apply(t.Context(), services, make([]images.Service, 1))
	if err != nil || services[0].Check.Port != 3000 {
		t.Errorf("got %+v, %v", services[0].Check, err)
	}
}
