package main

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"time"

	"devctl/api"
	"devctl/internal/console"
	"devctl/test/browser"
)

const consoleLoads = 5

// loadConsole deploys services, and prints how long the console takes to show them, for each of several loads.
func (c *cluster) loadConsole(d api.Deployment) error {
	if err := c.addAgents(c.ctx); err != nil {
		return err
	}
	d.Services = services(*consoleInstances/replicas, 1)
	if err := c.deploy(c.ctx, d); err != nil {
		return err
	}
	b, err := browser.Launch()
	if err != nil {
		return err
	}
	defer b.Close()
	for range consoleLoads {
		took, err := c.loadOnce(b)
		if err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(usage{Step: "load the console", Time: took.Seconds()}); err != nil {
			return err
		}
	}
	return nil
}

// loadOnce uses a new server, so the browser has neither its files nor a session.
func (c *cluster) loadOnce(b *browser.Browser) (time.Duration, error) {
	local := console.NewLocal(console.Session{Stack: stack, User: "admin", Role: api.Admin}, console.Relay(c.admin))
	server := httptest.NewServer(local)
	defer server.Close()
	page, err := b.NewPage(1360, func(report string) { log.Warn("the console reports an error", "report", report) })
	if err != nil {
		return 0, err
	}
	begun := time.Now()
	if err := page.Send("Page.navigate", browser.Object{"url": server.URL + local.Link()}, nil); err != nil {
		return 0, err
	}
	// Reading a height makes the browser lay the page out.
	shown := fmt.Sprintf(`document.querySelectorAll(".node:has([href^='#/services'])").length == %d && document.body.offsetHeight`, *workers)
	if err := page.Await(c.ctx, shown); err != nil {
		return 0, err
	}
	return time.Since(begun), page.Close()
}
