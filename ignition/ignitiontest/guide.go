package ignitiontest

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
)

// Guide has the examples of docs/guides/butane.md.
type Guide struct {
	Key   string            // the line for the spec
	Files map[string]string // by name, with a certificate as company.crt
}

// ReadGuide reads that page.
func ReadGuide(t testing.TB, file string) Guide {
	t.Helper()
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	g := Guide{Key: regexp.MustCompile(`(?m)^  devctl:butane: .*\n`).FindString(string(page)), Files: map[string]string{}}
	for _, block := range regexp.MustCompile("(?s)```yaml\n(# (\\S+)\n.*?)```").FindAllStringSubmatch(string(page), -1) {
		g.Files[block[2]] = block[1]
	}

	company := httptest.NewTLSServer(nil)
	company.Close()
	g.Files["company.crt"] = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: company.Certificate().Raw}))
	return g
}

// CountTrusted returns a command that prints 1 if a Debian machine trusts company.crt, and else 0.
func (g Guide) CountTrusted() string {
	line := strings.Split(g.Files["company.crt"], "\n")[1]
	return "grep --count --fixed-strings '" + line + "' /etc/ssl/certs/ca-certificates.crt || true"
}

// Agent returns the guide's agent.bu for a shell script. The test serves it at one of its own addresses.
func (g Guide) Agent(t testing.TB, address, script string) string {
	t.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		t.Fatal(err)
	}
	program := "#!/bin/sh\n" + script + "\n"
	serve := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, program) }
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(serve)}}
	server.Start()
	t.Cleanup(server.Close)

	text := regexp.MustCompile(`https://\S+`).ReplaceAllString(g.Files["agent.bu"], server.URL)
	return regexp.MustCompile(`sha256-\w+`).ReplaceAllString(text, fmt.Sprintf("sha256-%x", sha256.Sum256([]byte(program))))
}
