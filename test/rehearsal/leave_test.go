package rehearsal

import (
	"fmt"
	"slices"
	"strings"

	"devctl/test/clouds/account"
	"devctl/test/rehearsal/awssim"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/network"
)

const (
	ownSpecFile = "stacks/Pulumi.own.yaml"
	ownSpec     = `config:
  devctl:provider: servers
  devctl:domain: own.` + account.Zone + `
  devctl:servers: {main-1: {ssh: root@%s}}
  devctl:network: {cidr: 10.213.0.0/24}
  devctl:endpoint: {portCidrs: {8080: [` + network.Client + `/32]}}
  devctl:acme: {directory: none}
  devctl:services: [compose.yaml]
`
	backupFolder = backups + "/" + lab.Stack
)

// leave recovers the last backup of a stack on AWS on one plain server. It needs the steps team and destroy.
func (s *scenario) leave() {
	lan := s.AddServers()
	address := lan.Server(thirdServer).IPv4
	s.Net.Resolve("*."+account.Zone, address)
	onCloud := s.Env
	defer func() { s.Env = onCloud }()
	s.Env = append(slices.Clone(onCloud), "DEVCTL_STACK=own",
		"DEVCTL_BACKUP_ACCESS_KEY="+awssim.UserKey, "DEVCTL_BACKUP_SECRET_KEY=secret")

	spec := fmt.Sprintf(ownSpec, address)
	s.Write(ownSpecFile, strings.Replace(spec, "[compose.yaml]", "[]", 1))
	for _, from := range []string{lab.Stack, "https://s3." + awssim.Region + ".amazonaws.com/" + backupFolder} {
		s.wantNoRecovery("set devctl:postgres", "--from", from, "--partial") // so it has found the backup
	}

	s.Write(ownSpecFile, spec)
	flags := []string{"--from", "aws://" + awssim.Region + "/" + backupFolder}
	if s.shards() > 0 {
		s.wantNoRecovery("keys in a Redis Cluster", flags...)
		flags = append(flags, "--partial")
	}
	_, err := lan.Follow(append([]string{"recover"}, flags...)...)
	s.Check(err)

	own := &scenario{Lab: s.Lab, mains: 1}
	own.waitHealthy()
	s.Until("the wiki's row and file", own.checkWiki)
	s.Until("the volume", own.checkVolume)
	s.Until("the key in Redis", func() error {
		got, err := s.Try("redis", "send", "--to", server, "GET", "key")
		return wantText(strings.Trim(got, "\"\n"), err, value)
	})
}

func (s *scenario) wantNoRecovery(reason string, flags ...string) {
	s.T.Helper()
	if _, err := s.Try(append([]string{"recover"}, flags...)...); !strings.Contains(fmt.Sprint(err), reason) {
		s.T.Fatalf("recover does not say %q: %v", reason, err)
	}
}
