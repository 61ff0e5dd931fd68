package controller

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/http"

	"devctl/api"
	"devctl/internal/controller/listeners"
	"devctl/internal/kinds/web/transport"
)

// page is what a controller serves to the workers' proxies at one port.
type page struct {
	http.Handler
	secure bool
}

// pages returns the console and the keepers' pages, by port.
func (c *controller) pages() map[int]page {
	out, secure := map[int]page{}, map[int]http.Handler{api.ConsolePort: c.consolePage()}
	for _, k := range c.keepers {
		maps.Copy(secure, k.SecurePages)
		for port, handler := range k.Pages {
			out[port] = page{Handler: handler}
		}
	}
	for port, handler := range secure {
		out[port] = page{Handler: handler, secure: true}
	}
	return out
}

// secure adds TLS to the listener of a page. It accepts plain text until all proxies of an upgraded stack use TLS.
func (c *controller) secure(ctx context.Context, l net.Listener, config *tls.Config) net.Listener {
	config = config.Clone()
	config.ClientAuth = tls.NoClientCert // pages only trust a user's cookie
	return listeners.OptionalTLS(l, config, func() bool {
		s, err := c.look(ctx)
		return err == nil && s.deployment != nil && transport.Key.In(s.values).Now() != api.TransportTLS
	})
}
