package ingress

import (
	"testing"
	"time"

	"devctl/test/acme"
	"devctl/test/size"
)

func TestEarlyRenewal(t *testing.T) {
	size.Long(t, "it orders several certificates")
	t.Parallel()
	server, s := acme.Start(t, "127.0.0.1", challengePort, 90*day), newStack(t, wiki)
	s.use(server)
	s.pass()
	s.startProxy("127.0.0.14")
	server.Resolve(t, "127.0.0.14")
	first := s.after(0)
	s.says("1/1 certificates from 127.0.0.1", "")
	if s.after(adviceEvery) != first || s.after(0) != first {
		t.Fatal("a good certificate was renewed early")
	}

	server.Recall(t, first)
	if s.after(time.Hour) != first || s.after(0) != first {
		t.Fatal("the server was asked again without a pause")
	}
	s.after(adviceEvery)
	if s.after(0) == first {
		t.Error("the recalled certificate stays")
	}
}
