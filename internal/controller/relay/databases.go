package relay

import (
	"net/http"

	"devctl/api"
	"devctl/internal/api/execstream"
	"devctl/internal/base/dial"
	"devctl/internal/base/duplex"
	"devctl/internal/controller/server"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// forwardToDatabase connects the client to a database on the same way as a service. The database still needs its login.
func (h Agents) forwardToDatabase(w http.ResponseWriter, r *http.Request, port int) error {
	s, err := h.Look(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	address, err := databaseAt(s.Deployment, port)
	if err != nil {
		return err
	}
	database, err := dial.Timeout(r.Context(), address, relayTimeout)
	if err != nil {
		return kind.Refuse(http.StatusBadGateway, "", "on %s: %v", h.Self.Name, err)
	}
	defer database.Close()
	user, _ := server.HolderOf(r)
	h.Log.Info("forwarding a connection", "user", user, "port", port)
	if client, err := execstream.Upgrade(w, api.ForwardProtocol); err == nil {
		duplex.Join(r.Context(), client, database)
	}
	return nil
}

// databaseAt refuses all other ports, because the endpoint's inner address belongs to this machine.
func databaseAt(d *api.Deployment, port int) (string, error) {
	onServers := d != nil && len(d.Endpoint.Servers) > 0
	if !onServers || !kinds.IsDatabasePort(port) {
		const hint = "`devctl status` shows the services."
		return "", kind.Refuse(http.StatusNotFound, hint, "port %d needs the name of a service", port)
	}
	return kind.HostPort(d.Endpoint.Address, port), nil
}
