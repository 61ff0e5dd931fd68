package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"path"
	"path/filepath"
	"strings"

	"devctl/api"
	"devctl/internal/proxy/haproxy"
)

const (
	openHost     = "open.test"
	guardedHost  = "guarded.test"
	minWithLogin = 0.8
)

var siteLoad = load{"GET", 50, 1}

// minimalFront is what a user would write who has one site, and its certificate.
const minimalFront = `defaults
    mode http
    timeout connect 1s
    timeout client 1h
    timeout server 1h

listen web
    bind :%d ssl crt /site.pem
    server web %s check
`

// sites measures HTTPS by name, without and with a login.
func (b *bench) sites() (section, error) {
	s := section{
		title: "Throughput of HTTPS by name",
		text: "Clients keep their connections, and fetch an empty page with HTTP/1.1. They use port 443 of the endpoint, or a minimal HAProxy on the same\n" +
			"node that has the same certificate and leads to the same container. Turns are as above.",
		head: throughputHead,
	}
	traefik := b.traefikVersion()
	if traefik != "" {
		s.text += "\nTraefik " + traefik + " runs there too, with its default settings."
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	for _, c := range []struct {
		clients, host, auth string
		least               float64
	}{{"of a host", openHost, "", minRate}, {"with a login", guardedHost, ", auth: true", minWithLogin}} {
		err := b.deployServices(fmt.Sprintf("  web: {image: %s, entrypoint: [haproxy, -n, '1000', -f, /web], configs: [web], x-devctl: {host: %s, port: 8080%s}}\nconfigs: {web: {content: %q}}\n",
			b.images.Deployed().HAProxy, c.host, c.auth, answering))
		if err != nil {
			return s, err
		}
		v, holder, err := b.besideHost(c.host)
		if err == nil && c.auth != "" {
			err = b.signIn(v)
		}
		if err != nil {
			return s, err
		}
		row, err := contest(c.clients, siteLoad, c.least, v.at(b.ctx, api.HTTPSPort), minimalHAProxy(v.at(b.ctx, minimalPort)))
		if err = errors.Join(err, b.stopMinimal(holder.name)); err != nil {
			return s, err
		}
		s.rows = append(s.rows, row)
		if traefik == "" || c.auth != "" {
			continue
		}
		if row, err = b.againstTraefik(v, holder); err != nil {
			return s, err
		}
		s.rows = append(s.rows, row)
	}
	return s, errors.Join(b.spec(), b.destroy())
}

// visitor is a browser that finds a host at the endpoint.
type visitor struct {
	host, endpoint string
	roots          *x509.CertPool
	cookies        http.CookieJar
}

// visitorOf returns one that trusts the stack's CA.
func (b *bench) visitorOf(host string, st api.Status) (visitor, error) {
	text, err := b.devctl("outputs", "-o", "json")
	if err != nil {
		return visitor{}, err
	}
	var outputs struct{ CA string }
	if err := json.Unmarshal([]byte(text), &outputs); err != nil {
		return visitor{}, fmt.Errorf("read the stack's outputs: %w", err)
	}

	v := visitor{host: host, endpoint: st.Endpoint.Address, roots: x509.NewCertPool()}
	v.roots.AppendCertsFromPEM([]byte(outputs.CA))
	v.cookies, _ = cookiejar.New(nil) // only options can fail
	return v, nil
}

// frontNode is the node that holds the endpoint's address, with what another proxy there needs for a host.
type frontNode struct {
	name        string
	certificate string // a file that also has the key
	instance    string // host:port
}

// besideHost starts the minimal HAProxy for a host on the node that holds the endpoint's address, and returns that node.
func (b *bench) besideHost(host string) (v visitor, holder frontNode, err error) {
	st, err := b.status()
	if err != nil {
		return v, holder, err
	}
	if v, err = b.visitorOf(host, st); err != nil {
		return v, holder, err
	}
	holder.name = st.Endpoint.Holder
	holder.certificate = path.Join(path.Dir(haproxy.ServicesConfig), "host-"+host+".pem")
	holder.instance, err = b.onNode(holder.name, "awk '/server web-1-/ {print $3; exit}' "+haproxy.ServicesConfig)
	if err == nil {
		config := fmt.Sprintf(minimalFront, minimalPort, holder.instance)
		err = b.startHAProxy(holder.name, config, "--volume "+holder.certificate+":/site.pem:ro")
	}
	if err == nil {
		err = b.until("the minimal HAProxy answers", func() bool { return v.send(v.client(minimalPort), http.MethodGet, "https://"+host) == nil })
	}
	return v, holder, err
}

// signIn uses a link, and presses its button.
func (b *bench) signIn(v visitor) error {
	if _, err := b.devctl("access", "grant", "bench", "--file", filepath.Join(b.dir, "bench.json")); err != nil {
		return err
	}
	link, err := b.devctl("access", "link", "bench")
	if err != nil {
		return err
	}
	return v.send(v.client(api.HTTPSPort), http.MethodPost, strings.TrimSpace(link))
}

func (v visitor) client(port int) *http.Client {
	return &http.Client{Jar: v.cookies, Timeout: answerTime, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: v.roots},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, fmt.Sprint(v.endpoint, ":", port))
		},
	}}
}

// send fails unless the answer is the service's empty page. A page of the login must not count as one.
func (v visitor) send(c *http.Client, method, url string) error {
	req, err := http.NewRequest(method, url, nil)
	if err != nil {
		return err
	}
	resp, err := c.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	size, err := io.Copy(io.Discard, resp.Body)
	if resp.StatusCode != http.StatusOK || size > 0 {
		return fmt.Errorf("%s answers %s with %d bytes", v.host, resp.Status, size)
	}
	return err
}

// at returns how to measure a load at a port of the endpoint.
func (v visitor) at(ctx context.Context, port int) func(load) (rate, error) {
	return func(l load) (rate, error) {
		var clients []client
		for range l.clients {
			c := v.client(port)
			defer c.CloseIdleConnections()
			get := func() error { return v.send(c, http.MethodGet, "https://"+v.host+"/") }
			if err := get(); err != nil { // it connects
				return rate{}, err
			}
			clients = append(clients, get)
		}
		return measure(ctx, l, clients)
	}
}
