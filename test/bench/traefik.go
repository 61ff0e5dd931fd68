package main

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"

	"devctl/api"
)

const (
	traefikPort = 7012
	traefikName = "bench-traefik"
	// minOverTraefik asks for more requests than Traefik serves.
	minOverTraefik = 1
)

// traefikRoutes is what a user would write who has one site. It takes the host, the certificate and the instance.
const traefikRoutes = `http:
  routers:
    web: {rule: "Host(\"%[1]s\")", service: web, tls: {}}
  services:
    web: {loadBalancer: {servers: [{url: "http://%[3]s"}]}}
tls:
  certificates: [{certFile: %[2]s, keyFile: %[2]s}]
`

// traefikVersion returns the version of the Traefik on the PATH, or "" if there is none.
func (b *bench) traefikVersion() string {
	text, _ := b.command("traefik", "version")
	_, rest, _ := strings.Cut(text, "Version:")
	version, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(version)
}

// againstTraefik runs Traefik with its defaults next to our proxy, and returns their row.
func (b *bench) againstTraefik(v visitor, at frontNode) ([]string, error) {
	if err := b.startTraefik(v.host, at); err != nil {
		return nil, fmt.Errorf("start Traefik: %w", err)
	}
	client := v.client(traefikPort)
	if err := b.until("Traefik answers", func() bool { return v.send(client, http.MethodGet, "https://"+v.host) == nil }); err != nil {
		return nil, err
	}
	theirs := rival{"Traefik", v.at(b.ctx, traefikPort)}
	row, err := contest("of a host", siteLoad, minOverTraefik, v.at(b.ctx, api.HTTPSPort), theirs)
	_, stopErr := b.onNode(at.name, "systemctl stop "+traefikName)
	return row, errors.Join(err, stopErr)
}

func (b *bench) startTraefik(host string, at frontNode) error {
	program, err := exec.LookPath("traefik")
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}
	if err == nil {
		_, err = b.command("docker", "cp", program, container(at.name)+":/usr/local/bin/"+traefikName)
	}
	if err != nil {
		return err
	}
	_, err = b.onNode(at.name, fmt.Sprintf(`set -e
printf %%s '%s' >/run/%[2]s.yaml
systemd-run --collect --unit %[2]s /usr/local/bin/%[2]s --global.checknewversion=false \
	--entrypoints.web.address=:%[3]d --providers.file.filename=/run/%[2]s.yaml`,
		fmt.Sprintf(traefikRoutes, host, at.certificate, at.instance), traefikName, traefikPort))
	return err
}
