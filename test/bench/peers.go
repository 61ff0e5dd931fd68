package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/base/backoff"
)

const (
	peersTitle   = "Deploys against Nomad and Docker Compose"
	peerTurns    = 3
	maxOverNomad = 0.9
	// maxReturnOverNomad bounds the time until the command returns.
	maxReturnOverNomad = 1

	appImage     = "localhost/devctl-bench/app:1"
	peerFile     = "peer.yaml" // for Docker Compose
	composeHost  = "127.0.0.2" // Nomad has the same ports at 127.0.0.1
	firstAppPort = 9300
	// appPause is the time between two requests to a service that does not have the new version yet.
	appPause = 20 * time.Millisecond
	// peerRest lets a tool finish what it does after its command has returned.
	peerRest = 2 * time.Second
)

// peer is a tool that runs services.
type peer struct {
	name string
	// version returns the one with which a service answers, or "".
	version func(service int) string
	// deploy runs count services in a version, and removes the others.
	deploy func(count int, version string) error
}

// peers compares deploys with those of the other tools that are on the PATH.
func (b *bench) peers() (s section, err error) {
	s = section{
		title: peersTitle,
		text: fmt.Sprintf("The time from the command until each service answers with the new version. A service has one instance of an\n"+
			"image that the machine has already. devctl has the stack of `devctl init`. Nomad is a development agent with the\n"+
			"Docker driver, and waits for no health check. Only devctl has a proxy that holds requests during an update.\n"+
			"Each tool keeps one other service running. `devctl deploy` and `nomad job run` return when they call the\n"+
			"deployment successful, and `docker compose up --detach` when the containers have started. %d turns.\n"+
			"The README's app has its hostname, PostgreSQL and Redis, and answers with HTTPS. The other tools run one service as above.", peerTurns),
		head: []string{"what", "devctl", "Nomad", "Docker Compose", "ratio to Nomad", "bound", ""},
	}
	defer func() { err = errors.Join(err, b.removeSmall()) }()
	if err := b.standSmall(); err != nil {
		return s, err
	}
	all := []peer{{"devctl", atPorts(prefix + ".10"), b.deployApps}}
	if version, missing := b.command("nomad", "version"); missing == nil {
		agent, startErr := b.startNomad()
		if startErr != nil {
			return s, startErr
		}
		defer func() { err = errors.Join(err, agent.stop()) }()
		version, _, _ = strings.Cut(version, "\n")
		s.text += " " + version + "."
		all = append(all, peer{"Nomad", atPorts("127.0.0.1"), agent.deploy})
	}
	if program, missing := b.findCompose(); missing == nil {
		defer b.removeCompose(program)
		deploy := func(count int, version string) error { return b.composeApps(program, count, version) }
		all = append(all, peer{"Docker Compose", atPorts(composeHost), deploy})
	}

	if s.rows, err = b.race(all); err != nil {
		return s, err
	}
	more, err := b.raceReadmeApp(all[1:])
	s.rows = append(s.rows, more...)
	return s, err
}

// deployTimes are the times from the start of a command until the services answer, and until it returns.
type deployTimes struct{ answered, returned time.Duration }

// race returns the rows of the section.
func (b *bench) race(all []peer) ([][]string, error) {
	var contenders []func() ([]deployTimes, error)
	for _, p := range all {
		if err := p.deploy(0, ""); err != nil {
			return nil, fmt.Errorf("start the service base with %s: %w", p.name, err)
		}
		contenders = append(contenders, func() ([]deployTimes, error) { return b.lap(p) })
	}
	laps, err := turns(peerTurns, contenders...)
	if err != nil {
		return nil, err
	}
	return peerRows(all, laps, "one new service", "an update of one", "ten new services", "an update of ten"), nil
}

// peerRows returns two rows for each step. laps are by peer, then by turn, then by step.
func peerRows(all []peer, laps [][][]deployTimes, steps ...string) (rows [][]string) {
	for step, what := range steps {
		answered, returned := map[string][]time.Duration{}, map[string][]time.Duration{}
		for i, p := range all {
			for _, lap := range laps[i] {
				answered[p.name] = append(answered[p.name], lap[step].answered)
				returned[p.name] = append(returned[p.name], lap[step].returned)
			}
		}
		rows = append(rows, peerRow(what, answered, maxOverNomad))
		rows = append(rows, peerRow(what+": the command returns", returned, maxReturnOverNomad))
	}
	return rows
}

// peerRow compares the times of the tools, which it gets by their names.
func peerRow(what string, times map[string][]time.Duration, bound float64) []string {
	row := []string{what}
	for _, name := range []string{"devctl", "Nomad", "Docker Compose"} {
		if times[name] == nil {
			row = append(row, "not installed")
		} else {
			row = append(row, seconds(median(times[name])))
		}
	}
	if times["Nomad"] == nil {
		return append(row, "", "", "")
	}
	each := ratios(times["devctl"], times["Nomad"])
	return slices.Concat(row, []string{spread(each)}, atMost(median(each), bound))
}

// lap returns the times to create and to update one service, and then ten.
func (b *bench) lap(p peer) (times []deployTimes, _ error) {
	for _, count := range []int{1, 10} {
		for _, version := range []string{"blue", "green"} {
			took, err := b.timeDeploy(p, count, version)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", p.name, err)
			}
			progress("%s, %d in %s: answered after %s, returned after %s",
				p.name, count, version, seconds(took.answered), seconds(took.returned))
			times = append(times, took)
		}
		if err := errors.Join(p.deploy(0, ""), b.awaitVersion(p, count, "")); err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return times, nil
}

// timeDeploy runs one command. It may return before or after the services answer.
func (b *bench) timeDeploy(p peer, count int, version string) (took deployTimes, _ error) {
	if err := backoff.Sleep(b.ctx, peerRest); err != nil {
		return took, err
	}
	var command errgroup.Group
	begun := time.Now()
	command.Go(func() error {
		err := p.deploy(count, version)
		took.returned = time.Since(begun)
		return err
	})
	err := b.awaitVersion(p, count, version)
	took.answered = time.Since(begun)
	err = errors.Join(command.Wait(), err)
	return took, err
}

// awaitVersion waits until count services answer with a version. With "", it waits until none of them answers.
func (b *bench) awaitVersion(p peer, count int, version string) error {
	deadline := time.Now().Add(healTime)
	for i := range count {
		for p.version(i) != version {
			if time.Now().After(deadline) {
				return fmt.Errorf("service %d does not answer with %q after %s", i, version, healTime)
			}
			if err := backoff.Sleep(b.ctx, appPause); err != nil {
				return err
			}
		}
	}
	return nil
}

// versionTimeout is short: a starting container may drop a packet, and the kernel only sends that again after a second.
const versionTimeout = 200 * time.Millisecond

// atPorts returns peer.version for a tool whose service i answers at firstAppPort+i of host.
func atPorts(host string) func(int) string {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: versionTimeout}
	return func(service int) string {
		return versionAt(client, fmt.Sprintf("http://%s:%d", host, firstAppPort+service))
	}
}

// versionAt returns the version with which a service answers, or "".
func versionAt(client *http.Client, url string) string {
	resp, err := client.Get(url)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // a part of it is not the version
	_, version, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	return version
}

// writeApps writes a Compose file with count services. address is in front of their ports. The service "base" keeps
// the project's network and the nodes' image.
func (b *bench) writeApps(file, address string, count int, version string) error {
	text := fmt.Appendf(nil, "services:\n  base: {image: %q}\n", appImage)
	for i := range count {
		const service = "  s%d: {image: %q, ports: ['%s%d:8080'], environment: {COLOUR: %s}}\n"
		text = fmt.Appendf(text, service, i, appImage, address, firstAppPort+i, version)
	}
	return os.WriteFile(filepath.Join(b.dir, file), text, 0o644)
}

func (b *bench) deployApps(count int, version string) error {
	if err := b.writeApps("compose.yaml", "", count, version); err != nil {
		return err
	}
	_, err := b.devctl("deploy")
	return err
}

// findCompose returns the command of Docker Compose.
func (b *bench) findCompose() ([]string, error) {
	if _, err := b.command("docker", "compose", "version"); err == nil {
		return []string{"docker", "compose"}, nil
	}
	program, err := exec.LookPath("docker-compose")
	return []string{program}, err
}

// compose runs the command from findCompose for a file.
func (b *bench) compose(program []string, file string, args ...string) error {
	_, err := b.command(program[0], slices.Concat(program[1:], []string{"-p", stackName, "-f", file}, args)...)
	return err
}

// removeCompose only reports a failure, because the figures are still valid. After parallel updates, Docker 20.10 can
// refuse to remove an empty network until it restarts.
func (b *bench) removeCompose(program []string) {
	if err := b.uninterrupted().compose(program, peerFile, "down"); err != nil {
		progress("Docker Compose has left something behind: %v", err)
	}
}

func (b *bench) composeApps(program []string, count int, version string) error {
	if err := b.writeApps(peerFile, composeHost+":", count, version); err != nil {
		return err
	}
	return b.compose(program, peerFile, "up", "--detach", "--remove-orphans")
}
