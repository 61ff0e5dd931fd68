package rehearsal

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/test/clouds/account"
	"devctl/test/poll"
	"devctl/test/rehearsal/network"
)

const (
	wikiHost, laterHost, outsideHost = "wiki." + account.Zone, "later." + account.Zone, "wiki.example.org"

	wikiInstances = 2
	wiki          = `services:
  wiki:
    build: ./wiki
    expose: [8080]
    deploy: {replicas: %d}
    volumes: ["uploads:/data"]
    x-devctl: {host: [%s], postgres: wiki}
`
)

// addWiki adds a service with these hosts, a database and a replicated folder to the Compose file.
func (s *scenario) addWiki(hosts ...string) {
	s.compose = strings.NewReplacer("services:\n", fmt.Sprintf(wiki, wikiInstances, strings.Join(hosts, ", ")),
		"volumes: {", "volumes: {uploads: {x-devctl: {replicated: true}}, ").Replace(services)
	s.Write("stacks/compose.yaml", s.compose)
}

// browse sends a request as a client. Like a browser, it finds the host in DNS, and follows a redirect to HTTPS.
func (o outputs) browse(method, url, text string) (answer, instance string, err error) {
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{
		DialContext: dialer(network.Client).DialContext, TLSClientConfig: o.trust(), DisableKeepAlives: true,
	}}
	req, err := http.NewRequest(method, url, strings.NewReader(text))
	if err != nil {
		return "", "", err
	}
	resp, err := client.Do(req)
	if err != nil {
		return "", "", err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	return string(body), resp.Header.Get("Instance"), err
}

func (s *scenario) writeWiki(text string) {
	o := readOutputs(s.Lab)
	for _, path := range []string{"/page", "/upload"} {
		poll.Until(s.T, "write "+path, func() error {
			got, _, err := o.browse(http.MethodPut, "https://"+wikiHost+path, text)
			return wantText(got, err, text)
		})
	}
}

// checkWiki reads the page and the upload from each instance.
func (s *scenario) checkWiki() error {
	o := readOutputs(s.Lab)
	for _, path := range []string{"/page", "/upload"} {
		seen := map[string]bool{}
		for range 4 * wikiInstances {
			got, instance, err := o.browse(http.MethodGet, "http://"+wikiHost+path, "")
			if seen[instance] = true; wantText(got, err, value) != nil {
				return fmt.Errorf("%s at %q: %w", path, instance, wantText(got, err, value))
			}
		}
		if len(seen) != wikiInstances {
			return fmt.Errorf("these instances have answered for %s: %v", path, seen)
		}
	}
	return nil
}

// checkCopies checks that the database and the folder are complete on each data node.
func (s *scenario) checkCopies() error {
	st, err := ask[api.Status](s.Lab, "status")
	if err != nil || len(st.Postgres) != 1 || len(st.Folders) != 1 {
		return errors.Join(err, fmt.Errorf("there are %d servers and %d folders", len(st.Postgres), len(st.Folders)))
	}
	var databases, folders []string
	for _, c := range st.Postgres[0].Copies {
		if c.State == api.CopyPrimary || c.State == api.CopyReplica {
			databases = append(databases, c.Node)
		}
	}
	for _, c := range st.Folders[0].Copies {
		if c.Responds && c.Complete {
			folders = append(folders, c.Node)
		}
	}
	slices.Sort(databases)
	slices.Sort(folders)
	all := []string{"data-1", "data-2", "data-3"}[:s.data]
	return wantText(fmt.Sprint(databases, folders), nil, fmt.Sprint(all, all))
}

// team adds the wiki to the running stack. The later steps check it too.
func (s *scenario) team() {
	before := s.waitHealthy()
	writeImage(s.Lab, "wiki", "./testdata/wiki")
	s.addWiki(wikiHost, outsideHost)
	if plan := s.Devctl("preview"); !strings.Contains(plan, wikiHost) || !strings.Contains(plan, "DNS record") {
		s.T.Errorf("the preview lacks the record:\n%s", plan)
	}
	if said, want := s.Devctl("up", "--timeout", "20m"), outsideHost+". A "+before.Endpoint.Address; !strings.Contains(said, want) {
		s.T.Errorf("up does not ask for the record %s:\n%s", want, said)
	}
	s.writeWiki(value)
	s.checks["the wiki"], s.checks["the copies of the wiki's data"] = s.checkWiki, s.checkCopies
	for _, n := range s.waitHealthy().Nodes {
		if !hasMachine(before, n.ID) || n.Outdated {
			s.T.Errorf("%s needs another machine for the wiki", n.Name)
		}
	}

	s.addWiki(wikiHost, laterHost)
	said, err := s.Command("deploy").CombinedOutput()
	if _, missing := net.LookupHost(laterHost); err != nil || missing == nil || !strings.Contains(string(said), "the new host "+laterHost) {
		s.T.Fatalf("deploy with a new host: %v\n%s\nits record: %v", err, said, missing)
	}
	if said, err := s.Command("deploy").CombinedOutput(); err != nil || strings.Contains(string(said), "the new host") {
		s.T.Errorf("the next deploy: %v\n%s", err, said)
	}
	s.Devctl("up")
	poll.Until(s.T, laterHost, func() error {
		got, _, err := readOutputs(s.Lab).browse(http.MethodGet, "https://"+laterHost+"/page", "")
		return wantText(got, err, value)
	})
}
