// Command fleet measures three real controllers on real etcd, with simulated workers. It prints a line of JSON for each step.
// `make bench` runs it for two sizes. It needs bin/etcd, and only uses loopback addresses.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
)

const (
	stack    = "fleet"
	replicas = 10 // of each service; there are as many services as workers
	idleTime = 30 * time.Second
	stepTime = 15 * time.Minute // until a step counts as stuck
)

var (
	workers  = flag.Int("workers", 30, "number of workers, with ten instances each")
	profiles = flag.String("profiles", "", "write the controllers' processor profiles into `FOLDER`")
	config   = flag.String("controller", "", "run as a controller with this `JSON`")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	work := measure
	if *config != "" {
		work = control
	}
	if err := work(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "fleet:", err)
		os.Exit(1)
	}
}

func measure(ctx context.Context) (err error) {
	c, err := newCluster(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.start(); err != nil {
		return err
	}
	d := api.Deployment{
		Stack: stack, Nodes: c.mains, Workers: &api.ElasticWorkers{Network: c.prefix + ".0.0/16", Min: *workers},
		Images: api.ServiceImages{HAProxy: "haproxy:1", Source: "s3://fleet/" + api.BucketImages},
	}
	deploy := func(services []api.Service) func(context.Context) error {
		return func(ctx context.Context) error {
			d.Services = services
			return c.deploy(ctx, d)
		}
	}
	if _, err := c.admin.Deploy(c.ctx, api.DeployRequest{Deployment: d}); err != nil {
		return err
	}
	fewer := services(*workers, 2)
	fewer[1].Instances--
	for _, step := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"the workers join", func(ctx context.Context) error {
			if err := c.addAgents(ctx); err != nil {
				return err
			}
			return c.deploy(ctx, d)
		}},
		{"first deploy", deploy(services(*workers, 1))},
		{"new images for all services", deploy(services(*workers, 2))},
		{"one instance less", deploy(fewer)},
		{fmt.Sprint("idle for ", idleTime), func(ctx context.Context) error { return backoff.Sleep(ctx, idleTime) }},
	} {
		used, err := c.cost(step.run)
		if err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		used.Step = step.name
		if err := json.NewEncoder(os.Stdout).Encode(used); err != nil {
			return err
		}
	}
	return nil
}

// services returns web services with checks. Each tenth starts new instances first, which changes the routes at each step.
func services(count, version int) (out []api.Service) {
	for i := range count {
		name := fmt.Sprintf("web%03d", i)
		out = append(out, api.Service{
			Name: name, Instances: replicas, Image: fmt.Sprintf("localhost/devctl-services/%s:%012d", name, version), StartFirst: i%10 == 0,
			Memory: 128 << 20, StopGrace: 10, Patience: 30, Ports: []api.ServicePort{{Target: 80, HTTP: true}},
			Check: &api.URLCheck{Port: 80, Path: "/", Interval: time.Second, Tolerance: 3},
		})
	}
	return out
}

// deploy reads what runs, sends a deployment, and waits until all of its instances are ready.
func (c *cluster) deploy(ctx context.Context, d api.Deployment) error {
	now, err := c.admin.Assignments(ctx)
	if err != nil {
		return err
	}
	sent, err := c.admin.Deploy(ctx, api.DeployRequest{Deployment: d, Base: now.Deployed})
	if err != nil {
		return err
	}
	for range backoff.Ticks(ctx, time.Second) {
		st, err := c.admin.Status(ctx)
		if err != nil {
			return err
		}
		if st.Deployed != sent.Revision {
			return fmt.Errorf("the controllers have undone the deployment: %+v", st.Rollback)
		}
		done := st.Settled && st.Healthy
		for _, s := range st.Services {
			done = done && s.Ready == s.Instances
		}
		if done {
			return nil
		}
	}
	return context.Cause(ctx)
}
