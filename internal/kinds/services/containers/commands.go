package containers

import "devctl/internal/kinds/kind"

var commands = []kind.Command{
	{Use: "attach", Help: "prepare and connect a new container, as podman's hook (workers)", Run: attach},
	{Use: "await-url URL TEXT", Help: "wait until a new container passes its check (workers)", Run: awaitURL},
	{Use: "await-visit URL TEXT HOST", Help: "do the same as a visitor of a host (workers)", Run: awaitVisit},
	{Use: "await-port ADDRESSES", Help: "wait until a new container without a check listens (workers)", Run: awaitPort},
	{Use: "drain NAME", Help: "let the clients of a container finish before it stops (workers)", Run: drain},
	{Use: "leave", Help: "let clients finish before the endpoint moves away (workers)", Run: leave},
	{Use: "pause", Help: "let clients finish or wait before the proxy of the services stops (workers)", Run: pause},
}
