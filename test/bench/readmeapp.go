package main

import (
	"fmt"
	"os"
	"path/filepath"

	"devctl/api"
)

const readmeHost = "shop.localhost"

// readmeApp is the README's Compose file, with an image in the place of its build, because Nomad builds none. It takes
// the image, the version, the host and more keys.
const readmeApp = `services:
  web:
    image: %q
    environment: {COLOUR: %s}
    expose: [8080]
    x-devctl: {host: %s, postgres: shop, redis: cache}
    %s
`

// raceReadmeApp returns the rows for updates of the README's app, as it is and with a health check.
func (b *bench) raceReadmeApp(others []peer) (rows [][]string, _ error) {
	version, err := b.standReadmeApp()
	if err != nil {
		return nil, err
	}

	for _, variant := range []struct{ what, keys string }{
		{what: "an update of the README's app"},
		{what: "the same with a health check", keys: "healthcheck: {test: [CMD, /app, check]}"},
	} {
		deploy := func(_ int, version string) error { return b.deployReadmeApp(version, variant.keys) }
		all := append([]peer{{name: "devctl", version: version, deploy: deploy}}, others...)
		laps, err := b.timeUpdates(all)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", variant.what, err)
		}
		rows = append(rows, peerRows(all, laps, variant.what)...)
	}
	return rows, nil
}

// standReadmeApp replaces the stack as the README does, and returns peer.version for it.
func (b *bench) standReadmeApp() (func(int) string, error) {
	if err := b.standInit(func() error { return b.writeReadmeApp("first", "") }); err != nil {
		return nil, err
	}

	st, err := b.status()
	if err != nil {
		return nil, err
	}
	v, err := b.visitorOf(readmeHost, st)
	if err != nil {
		return nil, err
	}
	client := v.client(api.HTTPSPort)
	client.Timeout = versionTimeout
	return func(int) string { return versionAt(client, "https://"+readmeHost) }, nil
}

// timeUpdates lets each peer update one service in turns.
func (b *bench) timeUpdates(all []peer) ([][][]deployTimes, error) {
	var contenders []func() ([]deployTimes, error)
	for _, p := range all {
		if _, err := b.timeDeploy(p, 1, "start"); err != nil {
			return nil, fmt.Errorf("start the service with %s: %w", p.name, err)
		}

		updates := 0
		contenders = append(contenders, func() ([]deployTimes, error) {
			updates++
			took, err := b.timeDeploy(p, 1, fmt.Sprint("update", updates))
			return []deployTimes{took}, err
		})
	}
	return turns(peerTurns, contenders...)
}

func (b *bench) writeReadmeApp(version, keys string) error {
	text := fmt.Appendf(nil, readmeApp, appImage, version, readmeHost, keys)
	if err := os.WriteFile(filepath.Join(b.dir, "compose.yaml"), text, 0o644); err != nil {
		return fmt.Errorf("write the README's Compose file: %w", err)
	}
	return nil
}

func (b *bench) deployReadmeApp(version, keys string) error {
	if err := b.writeReadmeApp(version, keys); err != nil {
		return err
	}
	_, err := b.devctl("deploy")
	return err
}
