// Package mainlink lets a main node use the files of the others, through their controllers.
package mainlink

import (
	"crypto/tls"
	"net"
	"net/http"
	"strconv"
	"time"

	"devctl/api"
)

// Paths that only main nodes may use. The names of files follow after a slash.
const (
	Images    = "/v1/mains/images"
	Backups   = "/v1/mains/backups"
	Snapshots = "/v1/mains/snapshots"
)

const (
	dialTimeout      = 2 * time.Second
	handshakeTimeout = 10 * time.Second
	answerTimeout    = 2 * time.Minute // after the whole request
)

// URL returns the URL of a path on the main node with this address.
func URL(address, path string) string {
	return "https://" + net.JoinHostPort(address, strconv.Itoa(api.ControllerPort)) + path
}

// Transport connects with the certificate with which main nodes join. Each request gets a new connection, so a lost
// node only costs the time for dialing.
func Transport(bootstrap *tls.Config) http.RoundTripper {
	config := bootstrap.Clone()
	config.ServerName = api.ControllerName
	return &http.Transport{
		DialContext:           (&net.Dialer{Timeout: dialTimeout}).DialContext,
		TLSClientConfig:       config,
		TLSHandshakeTimeout:   handshakeTimeout,
		ResponseHeaderTimeout: answerTimeout,
		DisableKeepAlives:     true,
	}
}
