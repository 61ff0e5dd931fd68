package stacks

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.yaml.in/yaml/v3"
)

// badSpec is an invalid file.
type badSpec struct {
	name string
	file string
	want string // one problem per line, without the file's name
	// schema is set if the JSON Schema refuses the file too. It cannot check rules for several keys.
	schema bool
}

const local = "config:\n  devctl:provider: local\n"

func badSpecs() []badSpec {
	const (
		oddCount = "must be 1, 3, 5, 7 or 9: an even number of etcd members does not tolerate more failures"
		zoneList = "must be a list of one or more zone names, each a lower-case DNS label, for example [a, b, c]"
		minSize  = "must be a size of 8MiB or more in KiB, MiB or GiB, for example 64MiB"
		sshKey   = `must be one SSH public key, a line such as "ssh-ed25519 AAAA… you@example"`
		majority = "losing one data node must leave a majority of primaries"
	)
	return []badSpec{
		// The whole file.
		{"empty", "", "1: is empty, must be a mapping with the key config", false},
		{"only a comment", "# nothing\n", "1: is empty, must be a mapping with the key config", false},
		{"null", "---\n", "2:1: is empty, must be a mapping with the key config", true},
		{"no YAML", "config:\n  devctl:provider: local\n    more: x\n",
			"3: is not valid YAML: mapping values are not allowed in this context: check the indentation, and that each colon has a normal space after it", false},
		{"control characters", "\x01\x01",
			" is not valid YAML: control characters are not allowed: check that it is the right file, and save it as UTF-8", false},
		{"open bracket", local + "  devctl:network: {cidr: [\n", "3: is not valid YAML: did not find expected node content", false},
		{"wrong indentation", local + "  devctl:nodes:\n    main: {count: 3}\n    data: {count: 3}\n   worker: {min: 2}\n  # more\n",
			"1: is not valid YAML: did not find expected key: check the indentation from this line on", false},
		{"missing bracket", local + "  devctl:services: [\n    a.yaml]\n  devctl:network:\n    zones: [a, b\n    cidr: 198.18.0.0/24\n",
			"5: is not valid YAML: did not find expected ',' or ']'", false},
		{"Latin-1", local + "  # gr\xfcn\n  # more\n", " is not UTF-8 text: check that it is the right file, and save it as UTF-8", false},
		{"key with a dot", local + "  devctl:nodes.data.count: 5\n", "3:3: devctl:nodes.data.count: has a dot, must be written as nested keys", true},
		{"text", "hello world\n", `1:1: is "hello world", must be a mapping with the key config`, true},
		{"list", "- a\n", "1:1: is a list, must be a mapping with the key config", true},
		{"two documents", local + "---\nconfig: {}\n", "3: is a second YAML document, must be the only one", false},
		{"second document broken", local + "---\n[\n", "4: is not valid YAML: did not find expected node content", false},
		{"too deep", local + "  other:a: " + strings.Repeat("[", 200) + strings.Repeat("]", 200),
			"3:110: is nested more than 100 levels deep: flatten it, and use no alias inside its own anchor", false},
		{"too long a list", local + "  other:a: [" + strings.Repeat("a,", 10_001) + "]",
			"3:12: has 10001 items in one list, must be at most 10000: check that it is the right file", false},
		{"too much text", local + "  other:a: [&a " + strings.Repeat("x", 1<<20) + ",\n    " + strings.Repeat("*a,", 20) + "]",
			"4:47: leads to more than 16 MiB of text when aliases and variables are replaced: repeat less", false},
		{"too long a domain", local + "  devctl:domain: " + strings.Repeat("abc.", 64) + "test",
			`3:18: devctl:domain: is ` + strings.Repeat("abc.", 8) + `…, must have at most 253 characters`, false},
		{"no config", "encryptionsalt: v1:abc\n", "1:1: config: is missing, must be a mapping with at least the key devctl:provider", true},
		{"config empty", "config:\n", "1:8: config: is empty, must be a mapping with at least the key devctl:provider", true},
		{"no provider", "config:\n  aws:region: eu-central-1\n", "2:3: devctl:provider: is missing, must be local, servers, aws or digitalocean", true},
		{"misspelt key of Pulumi", "encryptionslat: v1:abc\n" + local, "1:1: encryptionslat: unknown key in a stack file: did you mean encryptionsalt?", true},
		{"unlike any key of Pulumi", "resources: [a]\n" + local, "1:1: resources: unknown key in a stack file; valid: config, environment, secretsprovider, encryptedkey, encryptionsalt", true},
		{"key outside config", "devctl:domain: a.test\n" + local, "1:1: devctl:domain: is at the top of the file, must be under config", true},

		// Names of keys.
		{"misspelt key", local + "  devctl:rediss: {}\n", "3:3: devctl:rediss: unknown devctl key: did you mean devctl:redis?", true},
		{"unlike any key", local + "  devctl:flavour: x\n", "3:3: devctl:flavour: unknown devctl key; valid: devctl:provider, devctl:domain, " +
			"devctl:network, devctl:nodes, devctl:redis, devctl:endpoint, devctl:backups, devctl:logs, devctl:allow, devctl:acme, devctl:https, devctl:dns, devctl:login, devctl:console, devctl:page, devctl:mrRedis, devctl:valkey, devctl:postgres, devctl:volumeBackups, devctl:folders, devctl:monitoring, devctl:alarms, devctl:chaos, devctl:updates, devctl:adminCidrs, devctl:apiCidrs, devctl:sshKeys, devctl:services, devctl:envFile, devctl:egress, devctl:state, devctl:butane, devctl:releases, devctl:apps, devctl:appPorts, devctl:appHosts, devctl:destroy, devctl:aws, devctl:digitalocean, devctl:servers, devctl:architecture, devctl:format", true},
		{"misspelt namespace", local + "  devclt:domain: a.test\n", "3:3: devclt:domain: unknown devctl key: did you mean devctl:domain?", false},
		{"no namespace", local + "  domain: a.test\n", "3:3: domain: has no namespace: did you mean devctl:domain?", true},
		{"misspelt key inside", local + "  devctl:redis:\n    maxMemry: 64MiB\n", "4:5: devctl:redis.maxMemry: unknown key in devctl:redis: did you mean maxmemory?", true},
		{"unlike any key inside", local + "  devctl:nodes:\n    etcd: 3\n", "4:5: devctl:nodes.etcd: unknown key in devctl:nodes; valid: main, worker, data", true},
		{"path as a key", local + "  devctl:nodes:\n    main.count: 5\n", "4:5: devctl:nodes.main.count: unknown key in devctl:nodes; valid: main, worker, data", true},
		{"key twice", local + "  devctl:redis:\n    shards: 3\n    shards: 4\n", "5:5: devctl:redis.shards: is given twice, first in line 4: keep one of them", false},
		{"top key twice", local + "  devctl:provider: local\n", "3:3: devctl:provider: is given twice, first in line 2: keep one of them", false},
		{"list as a key", local + "  ? [a]\n  : b\n", "3:5: has a list as a key, must be a mapping with at least the key devctl:provider", false},

		// Types.
		{"scalar for a mapping", local + "  devctl:nodes: 3\n", "3:17: devctl:nodes: is 3, must be a mapping with the keys main, worker and data", true},
		{"empty mapping value", local + "  devctl:redis:\n", "3:16: devctl:redis: is empty, must be a mapping with the keys shards, replicas, maxmemory, failover, open and engine", true},
		{"text for a number", local + "  devctl:redis: {shards: three}\n", `3:26: devctl:redis.shards: is "three", must be a number from 3 to 64, or 0 for no Redis: Redis Cluster needs three primaries to agree on a failover`, true},
		{"quoted number", local + "  devctl:redis: {shards: \"3\"}\n", `3:26: devctl:redis.shards: is "3", must be a number: write it without quotes`, true},
		{"fraction", local + "  devctl:nodes: {main: {count: 3.5}}\n", "3:32: devctl:nodes.main.count: is 3.5, " + oddCount, true},
		{"number beyond any", local + "  devctl:nodes: {main: {count: 99999999999999999999}}\n", "3:32: devctl:nodes.main.count: is 99999999999999999999, " + oddCount, true},
		{"list for a number", local + "  devctl:nodes: {main: {count: [3]}}\n", "3:32: devctl:nodes.main.count: is a list, " + oddCount, true},
		{"mapping for a text", local + "  devctl:domain: {secure: abc}\n", "3:18: devctl:domain: is a mapping, must be a lower-case DNS name, for example local.devctl.test", true},
		{"number for a text", local + "  devctl:network: {zones: [1, b]}\n", "3:28: devctl:network.zones[0]: is 1, must be a string: write it in quotes", true},
		{"text for a list", local + "  devctl:network: {zones: a}\n", `3:27: devctl:network.zones: is "a", ` + zoneList, true},

		// Provider and domain.
		{"unknown provider", "config:\n  devctl:provider: azure\n", `2:20: devctl:provider: is "azure", must be local, servers, aws or digitalocean`, true},
		{"bad domain", local + "  devctl:domain: Local_.test\n", `3:18: devctl:domain: is "Local_.test", must be a lower-case DNS name, for example local.devctl.test`, true},

		// Network.
		{"no CIDR", local + "  devctl:network: {cidr: 198.18.0.0}\n", `3:26: devctl:network.cidr: is "198.18.0.0", must be an IPv4 range, for example 198.18.0.0/24`, true},
		{"empty CIDR", local + "  devctl:network: {cidr: \"\"}\n", `3:26: devctl:network.cidr: is "", must be an IPv4 range, for example 198.18.0.0/24`, true},
		{"CIDR with host bits", local + "  devctl:network: {cidr: 198.18.0.7/24}\n", `3:26: devctl:network.cidr: is "198.18.0.7/24", must be 198.18.0.0/24: the bits after the prefix must be zero`, false},
		{"IPv6 CIDR", local + "  devctl:network: {cidr: \"fd00::/64\"}\n", `3:26: devctl:network.cidr: is "fd00::/64", must be an IPv4 range: the network has no IPv6`, true},
		{"CIDR too small", local + "  devctl:network: {cidr: 198.18.0.0/25}\n", `3:26: devctl:network.cidr: is "198.18.0.0/25", must be /24 or larger: a smaller network has too few addresses for the nodes`, true},
		{"CIDR too large", local + "  devctl:network: {cidr: 10.0.0.0/8}\n", `3:26: devctl:network.cidr: is "10.0.0.0/8", must be /16 or smaller: clouds allow no larger network`, true},
		{"loopback CIDR", local + "  devctl:network: {cidr: 127.1.0.0/16}\n", `3:26: devctl:network.cidr: is "127.1.0.0/16", must be outside 127.0.0.0/8, which is not for machines; for example 198.18.0.0/24`, false},
		{"no zone", local + "  devctl:network: {zones: []}\n", "3:27: devctl:network.zones: is an empty list, " + zoneList, true},
		{"zone twice", local + "  devctl:network: {zones: [a, b, a]}\n", `3:34: devctl:network.zones[2]: is "a", must be unique: devctl:network.zones[0] is the same`, true},
		{"bad zone", local + "  devctl:network: {zones: [a, b_]}\n", `3:31: devctl:network.zones[1]: is "b_", ` + zoneList, true},

		// Nodes.
		{"even main count", local + "  devctl:nodes: {main: {count: 4}}\n", "3:32: devctl:nodes.main.count: is 4, " + oddCount, true},
		{"eleven mains", local + "  devctl:nodes: {main: {count: 11}}\n", "3:32: devctl:nodes.main.count: is 11, " + oddCount, true},
		{"fewer than no worker", local + "  devctl:nodes: {worker: {min: -1}}\n", "3:32: devctl:nodes.worker.min: is -1, must be a number from 1 to 500, or from 0 to 79 on the local provider", true},
		{"too many workers", local + "  devctl:nodes: {worker: {max: 80}}\n", "3:32: devctl:nodes.worker.max: is 80, must be at most 79 on the local provider, the limit of its address plan", false},
		{"too many workers anywhere", awsSpec + "  devctl:nodes: {worker: {max: 501}}\n", "5:32: devctl:nodes.worker.max: is 501, must be a number from min to 500, to 79 on the local provider", true},
		{"fewer workers than min", local + "  devctl:nodes: {worker: {min: 4, max: 3}}\n", "3:40: devctl:nodes.worker.max: is 3, must be a number from min, 4, to 500", false},
		{"two data nodes", local + "  devctl:nodes: {data: {count: 2}}\n", "3:32: devctl:nodes.data.count: is 2, must be at least 3, one node for the primary of each of the 3 shards: " + majority, false},
		{"data nodes without Redis", local + "  devctl:nodes: {data: {count: 3}}\n  devctl:redis: {shards: 0}\n",
			"3:32: devctl:nodes.data.count: is 3, must be 0: only Redis uses data nodes without a disk, and devctl:redis.shards is 0", false},
		{"fewer data nodes than shards", local + "  devctl:nodes: {data: {count: 4}}\n  devctl:redis: {shards: 5}\n",
			"3:32: devctl:nodes.data.count: is 4, must be at least 5, one node for the primary of each of the 5 shards: " + majority, false},
		{"default data nodes, more shards", local + "  devctl:redis: {shards: 5}\n",
			"1:1: devctl:nodes.data.count: is 3, must be at least 5, one node for the primary of each of the 5 shards: " + majority, false},
		{"fewer data nodes than members", local + "  devctl:network: {zones: [a, b, c, d]}\n  devctl:nodes: {data: {count: 3}}\n  devctl:redis: {replicas: 3}\n",
			"4:32: devctl:nodes.data.count: is 3, must be at least 4: a primary and its 3 replicas each need their own node", false},
		{"more data nodes than addresses", local + "  devctl:nodes: {data: {count: 155}}\n",
			"3:32: devctl:nodes.data.count: is 155, must be at most 154, the number of addresses for data nodes in devctl:network.cidr 198.18.0.0/24", false},
		{"machine type of containers", local + "  devctl:nodes: {data: {machineType: t3.small}}\n",
			`3:38: devctl:nodes.data.machineType: is "t3.small", must be left out on the local provider, whose nodes are containers that share this machine`, false},
		{"bad machine type", awsSpec + "  devctl:nodes: {main: {machineType: t3 small}}\n",
			`5:38: devctl:nodes.main.machineType: is "t3 small", must be the name of one of the provider's machine types`, true},

		// Redis.
		{"two shards", local + "  devctl:redis: {shards: 2}\n", "3:26: devctl:redis.shards: is 2, must be a number from 3 to 64, or 0 for no Redis: Redis Cluster needs three primaries to agree on a failover", false},
		{"65 shards", local + "  devctl:redis: {shards: 65}\n", "3:26: devctl:redis.shards: is 65, must be a number from 3 to 64, or 0 for no Redis: Redis Cluster needs three primaries to agree on a failover", true},
		{"negative replicas", local + "  devctl:redis: {replicas: -1}\n", "3:28: devctl:redis.replicas: is -1, must be a number from 0 to 99", true},
		{"more replicas than zones", local + "  devctl:network: {zones: [a, b]}\n  devctl:redis: {replicas: 2}\n",
			"4:28: devctl:redis.replicas: is 2, must be at most 1, one fewer than the 2 zones in devctl:network.zones: a primary and its replicas each need their own zone", false},
		{"more data nodes than members", local + "  devctl:network: {cidr: 10.7.0.0/16}\n  devctl:nodes: {data: {count: 193}}\n",
			"4:32: devctl:nodes.data.count: is 193, must be at most 192, the limit of members in a Redis Cluster, because every data node runs one", false},
		{"more members than a cluster has", digitaloceanSpec + "  devctl:nodes: {data: {count: 64}}\n  devctl:redis: {shards: 64, replicas: 3}\n",
			"7:40: devctl:redis.replicas: is 3, must be at most 2 with 64 shards: a Redis Cluster has at most 192 members", false},
		{"too little memory", local + "  devctl:redis: {maxmemory: 8191KiB}\n", `3:29: devctl:redis.maxmemory: is "8191KiB", ` + minSize, false},
		{"memory without a unit", local + "  devctl:redis: {maxmemory: \"64\"}\n", `3:29: devctl:redis.maxmemory: is "64", ` + minSize, true},
		{"memory as a number", local + "  devctl:redis: {maxmemory: 64}\n", "3:29: devctl:redis.maxmemory: is 64, " + minSize, true},
		{"memory in a list", local + "  devctl:redis: {maxmemory: [64MiB]}\n", "3:29: devctl:redis.maxmemory: is a list, " + minSize, true},
		{"memory in another unit", local + "  devctl:redis: {maxmemory: 64mb}\n", `3:29: devctl:redis.maxmemory: is "64mb", ` + minSize, true},
		{"memory beyond any", local + "  devctl:redis: {maxmemory: 9999999999GiB}\n", `3:29: devctl:redis.maxmemory: is "9999999999GiB", ` + minSize, false},

		// Endpoint.
		{"privileged port", local + "  devctl:endpoint: {port: 22}\n", "3:27: devctl:endpoint.port: is 22, must be a port from 1024 to 65535", true},
		{"no port", local + "  devctl:endpoint: {statsPort: 65536}\n", "3:32: devctl:endpoint.statsPort: is 65536, must be a port from 1024 to 65535", true},
		{"etcd's client port", local + "  devctl:endpoint: {port: 2379}\n", "3:27: devctl:endpoint.port: is 2379, must be another port: devctl uses this one for etcd's clients", false},
		{"the agents' port", local + "  devctl:endpoint: {port: 9445}\n", "3:27: devctl:endpoint.port: is 9445, must be another port: devctl uses this one for the agents", false},
		{"etcd's peer port", local + "  devctl:endpoint: {statsPort: 2380}\n", "3:32: devctl:endpoint.statsPort: is 2380, must be another port: devctl uses this one for etcd's members", false},
		{"the controllers' port", local + "  devctl:endpoint: {port: 9443}\n", "3:27: devctl:endpoint.port: is 9443, must be another port: devctl uses this one for the controllers' API", false},
		{"one port for both", local + "  devctl:endpoint: {port: 7020}\n", "3:3: devctl:endpoint.statsPort: is 7020, must differ from devctl:endpoint.port", false},
		{"no address", local + "  devctl:endpoint: {address: here}\n", `3:30: devctl:endpoint.address: is "here", must be an IPv4 address, for example 198.18.0.10`, true},
		{"address outside", local + "  devctl:endpoint: {address: 10.0.0.10}\n",
			`3:30: devctl:endpoint.address: is "10.0.0.10", must be an address in devctl:network.cidr 198.18.0.0/24 that no node can get: 198.18.0.2 to 198.18.0.10, 198.18.0.20 or 198.18.0.100`, false},
		{"address of a node", local + "  devctl:endpoint: {address: 198.18.0.11}\n",
			`3:30: devctl:endpoint.address: is "198.18.0.11", must be an address in devctl:network.cidr 198.18.0.0/24 that no node can get: 198.18.0.2 to 198.18.0.10, 198.18.0.20 or 198.18.0.100`, false},

		// Backups.
		{"backups every day", local + "  devctl:backups: {every: 1d}\n", `3:27: devctl:backups.every: is "1d", must be never, or a number of minutes or hours, for example 30m or 6h`, true},
		{"backups every second", local + "  devctl:backups: {every: 1s}\n", `3:27: devctl:backups.every: is "1s", must be never, or a number of minutes or hours, for example 30m or 6h`, true},
		{"backups over midnight", local + "  devctl:backups: {hours: 23:00-01:00}\n",
			`3:27: devctl:backups.hours: is "23:00-01:00", must be two times of one day, the earlier one first, for example 09:00-15:00`, false},
		{"backups in the laptop's zone", local + "  devctl:backups: {timeZone: Local}\n",
			`3:30: devctl:backups.timeZone: is "Local", must be the name of a time zone, for example America/New_York`, false},
		{"no backup to keep", local + "  devctl:backups: {keep: 0}\n", "3:26: devctl:backups.keep: is 0, must be a number from 1 to 1000", true},

		{"backups in the stack's own bucket", awsSpec + "  devctl:backups: {bucket: devctl-local-local-devctl-test}\n",
			`5:28: devctl:backups.bucket: is "devctl-local-local-devctl-test", must be another bucket than the stack's own, which is removed with the stack`, false},
		{"a bucket for a local stack", local + "  devctl:backups: {bucket: mine}\n", "3:28: devctl:backups.bucket: is given, must be left out with provider local: it is for clouds only", false},

		// Access.
		{"bad admin CIDR", local + "  devctl:adminCidrs: [192.0.2.1]\n", `3:23: devctl:adminCidrs[0]: is "192.0.2.1", must be an IPv4 range, for example 192.0.2.0/24`, true},
		{"admin CIDR with host bits", local + "  devctl:adminCidrs: [192.0.2.1/24]\n", `3:23: devctl:adminCidrs[0]: is "192.0.2.1/24", must be 192.0.2.0/24: the bits after the prefix must be zero`, false},
		{"bad SSH key", local + "  devctl:sshKeys: [ssh-ed25519 AAAA]\n", `3:20: devctl:sshKeys[0]: is "ssh-ed25519 AAAA", ` + sshKey, false},
		{"private SSH key", local + "  devctl:sshKeys:\n    - |\n      -----BEGIN OPENSSH PRIVATE KEY-----\n      b3BlbnNzaC1rZXktdjEAAAAA\n",
			`4:7: devctl:sshKeys[0]: is "-----BEGIN OPENSSH PRIVATE KEY--…", ` + sshKey, false},

		// State.
		{"relative backend", local + "  devctl:state: {backend: file://state}\n", `3:27: devctl:state.backend: is "file://state", ` +
			"must be file:// and an absolute path, or s3:// and a bucket, for example s3://example-devctl-state?region=eu-central-1", true},
		{"a passphrase itself", local + "  devctl:state: {secrets: hunter2}\n", `3:27: devctl:state.secrets: is "hunter2", ` +
			"must be passphrase, or awskms:// and a key, for example awskms://alias/devctl?region=eu-central-1", true},

		// Keys of one provider.
		{"AWS on local", local + "  devctl:aws: {region: eu-central-1}\n", "3:3: devctl:aws: is given, must be left out with provider local: it is for provider aws only", false},
		{"clients of local", local + "  devctl:endpoint: {clientCidrs: [192.0.2.0/24]}\n",
			"3:34: devctl:endpoint.clientCidrs: is 192.0.2.0/24, must be left out on the local provider, whose endpoint only this machine reaches", false},
		{"address on AWS", awsSpec + "  devctl:endpoint: {address: 10.10.0.10}\n",
			"5:30: devctl:endpoint.address: is given, must be left out with provider aws: the cloud assigns it", false},
		{"nothing about AWS", "config:\n  devctl:provider: aws\n",
			"1:1: devctl:adminCidrs: is missing, must be a list of at least one IPv4 range on a cloud: devctl must reach the controllers from there\n" +
				"1:1: devctl:aws: is missing, must be a mapping with the keys region, coreos, bucket, volumes, hostedZone, rulesPerGroup, tags and permissionsBoundary", false},
		{"no release", "config:\n  devctl:provider: aws\n  devctl:aws: {region: eu-central-1, coreos: {}}\n  devctl:adminCidrs: [192.0.2.0/24]\n",
			"3:38: devctl:aws.coreos.release: is missing, must be a release of Fedora CoreOS, for example 44.20260802.3.1", true},
		{"bad region", strings.Replace(awsSpec, "eu-central-1", "Frankfurt", 1),
			`3:24: devctl:aws.region: is "Frankfurt", must be the name of an AWS region, for example eu-central-1`, true},
		{"region of another partition", strings.Replace(awsSpec, "eu-central-1", "us-gov-west-1", 1),
			`3:24: devctl:aws.region: is "us-gov-west-1", must be a region of AWS's public cloud, for example eu-central-1: devctl supports no other AWS partition`, false},
		{"zone of another region", awsSpec + "  devctl:network: {zones: [eu-central-1a, eu-west-1b]}\n",
			`5:43: devctl:network.zones[1]: is "eu-west-1b", must be an availability zone of eu-central-1, for example eu-central-1a`, false},
		{"small network on AWS", awsSpec + "  devctl:network: {cidr: 10.10.0.0/22}\n",
			`5:26: devctl:network.cidr: is "10.10.0.0/22", must be /21 or larger on AWS, where each zone gets an eighth of it`, false},
		{"more data nodes than slots", awsSpec + "  devctl:network: {cidr: 10.10.0.0/21}\n  devctl:nodes: {data: {count: 28}}\n",
			"6:32: devctl:nodes.data.count: is 28, must be at most 27, the number of addresses for data nodes in devctl:network.cidr 10.10.0.0/21", false},
		{"Arm processors", awsSpec + "  devctl:nodes: {data: {machineType: r6gd.large}}\n",
			`5:38: devctl:nodes.data.machineType: is "r6gd.large", must be one for amd64, for example t3.small, unless a new stack gets ` + "`devctl:architecture: arm64`", false},
		{"a droplet on AWS", awsSpec + "  devctl:nodes: {data: {machineType: s-1vcpu-2gb}}\n",
			`5:38: devctl:nodes.data.machineType: is "s-1vcpu-2gb", must be a machine type of AWS, for example t3.small`, false},
		{"half a GiB", strings.Replace(awsSpec, "coreos", "volumes: {root: 10752MiB}, coreos", 1),
			`3:54: devctl:aws.volumes.root: is "10752MiB", must be a size of 10GiB or more in GiB, for example 16GiB`, false},
		{"a port of Redis servers", awsSpec + "  devctl:nodes: {data: {disk: 20GiB}}\n  devctl:endpoint: {statsPort: 30000}\n",
			`6:32: devctl:endpoint.statsPort: is 30000, must be another port: 20000 to 31999 are for services and Redis servers on request`, false},
		{"the page on a cloud without disks", awsSpec + "  devctl:page: {port: 8080}\n",
			"5:3: devctl:page: is given, must be left out without devctl:nodes.data.disk: on clouds, Redis servers need disks", false},
		{"spares without disks", awsSpec + "  devctl:nodes: {data: {max: 4}}\n",
			"5:30: devctl:nodes.data.max: is 4, must be left out without devctl:nodes.data.disk: on clouds, Redis servers need disks", false},
		{"fewer data nodes than count", awsSpec + "  devctl:nodes: {data: {max: 2, disk: 1GiB}}\n",
			"5:30: devctl:nodes.data.max: is 2, must be a number from count, 3, to 192", false},
		{"mr-redis on a cloud without disks", awsSpec + "  devctl:mrRedis: {port: 5656}\n",
			"5:3: devctl:mrRedis: is given, must be left out without devctl:nodes.data.disk: on clouds, Redis servers need disks", false},
		{"a local disk", "config:\n  devctl:provider: local\n  devctl:nodes: {data: {disk: 20GiB}}\n",
			`3:31: devctl:nodes.data.disk: is 20GiB, must be left out on the local provider, whose workers keep the volumes`, false},
		{"an instance on DigitalOcean", digitaloceanSpec + "  devctl:nodes: {data: {machineType: t3.small}}\n",
			`6:38: devctl:nodes.data.machineType: is "t3.small", must be a droplet size, for example s-1vcpu-2gb`, false},
		{"zones on DigitalOcean", digitaloceanSpec + "  devctl:network: {zones: [a, b, c]}\n",
			"6:27: devctl:network.zones: is [a, b, c], must be [fra1] or left out: DigitalOcean has no zones", false},
		{"two images", strings.Replace(digitaloceanSpec, "imageId:", "url: "+exampleImage+", imageId:", 1),
			"3:39: devctl:digitalocean.coreos: is a mapping, must have either the key url or the key imageId", false},
		{"no SSH key on DigitalOcean", digitaloceanSpec[:strings.Index(digitaloceanSpec, "  devctl:sshKeys")],
			"1:1: devctl:sshKeys: is missing, must be a list of at least one SSH public key: DigitalOcean requires one for machines from a custom image", false},

		// Several problems are reported in the order of the file, without problems that only result from others.
		{"everything", "config:\n  devctl:redis:\n    shards: two\n    replicas: 4\n  devctl:nodes:\n    main:\n      count: 4\n    data:\n      cuont: 3\n  devctl:provider: locla\n",
			`3:13: devctl:redis.shards: is "two", must be a number from 3 to 64, or 0 for no Redis: Redis Cluster needs three primaries to agree on a failover` + "\n" +
				"4:15: devctl:redis.replicas: is 4, must be at most 2, one fewer than the 3 zones in devctl:network.zones: a primary and its replicas each need their own zone\n" +
				"7:14: devctl:nodes.main.count: is 4, " + oddCount + "\n" +
				"8:5: devctl:nodes.data.count: is 3, must be at least 5: a primary and its 4 replicas each need their own node\n" +
				"9:7: devctl:nodes.data.cuont: unknown key in devctl:nodes.data: did you mean count?\n" +
				`10:20: devctl:provider: is "locla", must be local, servers, aws or digitalocean`, true},
	}
}

const hintText = "\n`devctl config schema` describes every key; `devctl config check spec.yaml` checks it again"

func TestParseReportsProblems(t *testing.T) {
	t.Parallel()
	for _, tt := range badSpecs() {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			_, err := Parse("spec.yaml", []byte(tt.file), "local")
			if _, ok := errors.AsType[*SpecError](err); !ok {
				t.Fatalf("got error %v, want a *SpecError", err)
			}
			want := "spec.yaml:" + strings.ReplaceAll(tt.want, "\n", "\nspec.yaml:") + hintText
			if diff := cmp.Diff(want, err.Error()); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

func TestProblemKeepsItsParts(t *testing.T) {
	t.Parallel()
	_, err := Parse("spec.yaml", []byte(local+"  devctl:nodes: {main: {count: 4}, worker: {min: 3, max: 2}}\n"), "local")
	var problems *SpecError
	if !errors.As(err, &problems) {
		t.Fatalf("got error %v, want a *SpecError", err)
	}
	want := []Problem{
		{File: "spec.yaml", Line: 3, Column: 32, Path: "devctl:nodes.main.count", Value: "4"},
		{File: "spec.yaml", Line: 3, Column: 58, Path: "devctl:nodes.worker.max", Value: "2"},
	}
	if diff := cmp.Diff(want, problems.Problems, cmpopts.IgnoreFields(Problem{}, "Message")); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

func TestParseRefusesStackNames(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "Local", "1st", "a_b", "a-", "-a", "abcdefghijklmnopqrstu", "a/b", "ä"} {
		_, err := Parse("spec.yaml", []byte(local), name)
		want := `spec.yaml: stack name "` + shorten(name) + `" must be at most 20 lower-case letters, digits and hyphens, ` +
			"start with a letter and not end with a hyphen, for example staging-2" + hintText
		if err == nil || err.Error() != want {
			t.Errorf("stack %q: got error %v, want %s", name, err, want)
		}
	}
	for _, name := range []string{"a", "local", "staging-2", "abcdefghijklmnopqrst"} {
		if _, err := Parse("spec.yaml", []byte(local), name); err != nil {
			t.Errorf("stack %q: %v", name, err)
		}
	}
}

func ignorePlaces() cmp.Option { return cmpopts.IgnoreUnexported(Spec{}) }

func TestParse(t *testing.T) {
	t.Parallel()
	shipped := Spec{
		Stack: "local", Provider: "local", Domain: "local.devctl.test",
		Network:  Network{CIDR: "198.18.0.0/24", Zones: []string{"a", "b", "c"}},
		Nodes:    Nodes{Main: MainNodes{Count: 3}, Worker: WorkerNodes{Min: 2, Max: 2}, Data: DataNodes{Count: 3}},
		Redis:    Redis{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, Failover: defaults().Redis.Failover},
		Endpoint: Endpoint{Port: 7010, StatsPort: 7020},
		Backups:  Backups{Every: "6h", Keep: 28},
	}
	file, err := os.ReadFile("Pulumi.local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	tests := map[string]struct {
		file string
		want func() Spec
	}{
		"the shipped file": {string(file), func() Spec {
			out := shipped
			out.Page = Page{Port: 8080, Memory: 5 * MiB, Connections: 5, Time: Duration(12 * time.Hour), PerCaller: 6, Total: 40}
			out.MrRedis.Port = 5656
			return out
		}},
		"defaults are the shipped file without its pages": {local, func() Spec { return shipped }},
		"Pulumi's keys, others' configs":                  {"encryptionsalt: v1:x\nsecretsprovider: y\nencryptedkey: z\n" + local + "  aws:region: {any: [1]}\n", func() Spec { return shipped }},
		"an alias":                                        {"config:\n  devctl:provider: local\n  devctl:network: {zones: &z [a, b, c]}\n  other:zones: *z\n", func() Spec { return shipped }},
		"no Redis": {local + "  devctl:redis: {shards: 0}\n", func() Spec {
			out := shipped
			out.Redis.Shards, out.Nodes.Data.Count = 0, 0
			return out
		}},
		"everything": {`config:
  devctl:provider: aws
  devctl:domain: shop.example.org
  devctl:network: {cidr: 10.10.0.0/16, zones: [eu-central-1a, eu-central-1b]}
  devctl:nodes:
    main: {count: 9, machineType: t3.small}
    worker: {min: 3, max: 500, machineType: t3.medium}
    data: {count: 192, machineType: r6i.large}
  devctl:redis: {shards: 64, replicas: 1, maxmemory: 1536MiB}
  devctl:endpoint: {port: 1024, statsPort: 65535, tls: required, clientCidrs: [203.0.113.0/24]}
  devctl:aws:
    region: eu-central-1
    coreos: {release: 44.20260802.3.1}
    bucket: shop-machines
    volumes: {root: 20GiB, data: 100GiB}
    hostedZone: Z0123456789
  devctl:state: {backend: s3://shop-state, secrets: awskms://alias/shop}
  devctl:backups: {bucket: shop-backups}
  devctl:adminCidrs: [192.0.2.0/24, 198.51.100.7/32]
  devctl:sshKeys: ["` + exampleSSHKey + `"]
`, func() Spec {
			return Spec{
				Stack: "local", Provider: "aws", Domain: "shop.example.org",
				Network: Network{CIDR: "10.10.0.0/16", Zones: []string{"eu-central-1a", "eu-central-1b"}},
				Nodes: Nodes{Main: MainNodes{Count: 9, MachineType: "t3.small"}, Worker: WorkerNodes{Min: 3, Max: 500, MachineType: "t3.medium"},
					Data: DataNodes{Count: 192, MachineType: "r6i.large"}},
				Redis:    Redis{Shards: 64, Replicas: 1, MaxMemory: 1536 << 20, Failover: defaults().Redis.Failover},
				Endpoint: Endpoint{Port: 1024, StatsPort: 65535, TLS: "required", ClientCIDRs: []string{"203.0.113.0/24"}},
				AWS: AWS{Region: "eu-central-1", CoreOS: AWSCoreOS{Release: "44.20260802.3.1"}, Bucket: "shop-machines",
					Volumes: AWSVolumes{Root: 20 * GiB, Data: 100 * GiB}, HostedZone: "Z0123456789"},
				State:      State{Backend: "s3://shop-state", Secrets: "awskms://alias/shop"},
				Backups:    Backups{Every: "6h", Bucket: "shop-backups"},
				AdminCIDRs: []string{"192.0.2.0/24", "198.51.100.7/32"},
				SSHKeys:    []string{exampleSSHKey},
			}
		}},
		"the least on AWS": {awsSpec, func() Spec {
			s := shipped
			s.Provider, s.AdminCIDRs, s.Backups, s.Endpoint.TLS = "aws", []string{"192.0.2.0/24"}, Backups{Every: "6h", Bucket: "devctl-local-local-devctl-test-backups"}, "required"
			s.Network = Network{CIDR: "10.10.0.0/16", Zones: []string{"eu-central-1a", "eu-central-1b", "eu-central-1c"}}
			s.Nodes.Main.MachineType, s.Nodes.Worker.MachineType, s.Nodes.Data.MachineType = "t3.small", "t3.small", "t3.medium"
			s.AWS = AWS{Region: "eu-central-1", CoreOS: AWSCoreOS{Release: "44.20260802.3.1"}, Bucket: "devctl-local-local-devctl-test",
				Volumes: AWSVolumes{Root: 16 * GiB, Data: 16 * GiB}}
			return s
		}},
		"the least on DigitalOcean": {digitaloceanSpec, func() Spec {
			s := shipped
			s.Provider, s.AdminCIDRs, s.SSHKeys = "digitalocean", []string{"192.0.2.0/24"}, []string{exampleSSHKey}
			s.Backups, s.Endpoint.TLS = Backups{Every: "6h", Bucket: "devctl-local-local-devctl-test-backups"}, "required"
			s.Network = Network{CIDR: "10.10.0.0/16", Zones: []string{"fra1"}}
			s.Nodes.Main.MachineType, s.Nodes.Worker.MachineType, s.Nodes.Data.MachineType = "s-1vcpu-2gb", "s-1vcpu-2gb", "s-2vcpu-4gb"
			s.DigitalOcean = DigitalOcean{Region: "fra1", CoreOS: DigitalOceanCoreOS{ImageID: "123456789"},
				Bucket: "devctl-local-local-devctl-test", Project: "devctl-local"}
			return s
		}},
		"backups by hand": {local + "  devctl:backups: {every: never, keep: 3}\n", func() Spec {
			s := shipped
			s.Backups = Backups{Every: "never", Keep: 3}
			return s
		}},
		"max follows min": {local + "  devctl:nodes: {worker: {min: 5}}\n", func() Spec {
			s := shipped
			s.Nodes.Worker = WorkerNodes{Min: 5, Max: 5}
			return s
		}},
		"one zone without replicas": {local + "  devctl:network: {zones: [a]}\n  devctl:redis: {replicas: 0}\n", func() Spec {
			s := shipped
			s.Network.Zones, s.Redis.Replicas = []string{"a"}, 0
			return s
		}},
		"no TLS": {local + "  devctl:endpoint: {tls: none}\n", func() Spec { return shipped }},
		"a port of Redis, which is on data nodes": {local + "  devctl:endpoint: {port: 7101}\n", func() Spec {
			s := shipped
			s.Endpoint.Port = 7101
			return s
		}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, err := Parse("spec.yaml", []byte(tt.file), "local")
			if err != nil {
				t.Fatal(err)
			}
			want := tt.want()
			if want.HasDisks() {
				want.Settings = map[string]any{"devctl:volumeBackups": new(true), "devctl:volumeBackups.fullEveryDays": new(7)}
			}
			if diff := cmp.Diff(&want, got, ignorePlaces()); diff != "" {
				t.Errorf("spec (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDefaultDomainFollowsStack(t *testing.T) {
	t.Parallel()
	s, err := Parse("spec.yaml", []byte(local), "staging")
	if err != nil {
		t.Fatal(err)
	}
	if want := "staging.devctl.test"; s.Domain != want {
		t.Errorf("domain %q, want %q", s.Domain, want)
	}
}

func TestSize(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Size{"1KiB": 1 << 10, "64MiB": 64 << 20, "1536MiB": 1536 << 20, "2GiB": 2 << 30, "1048576GiB": 1 << 50} {
		var size Size
		if err := size.UnmarshalText([]byte(text)); err != nil || size != want {
			t.Errorf("%s: got %d, %v; want %d", text, size, err, want)
		}
		if got := size.String(); got != text {
			t.Errorf("%d: got %s, want %s", size, got, text)
		}
	}
	for text, want := range map[string]string{
		"64":                      `size "64" is not a whole number of KiB, MiB or GiB`,
		"0MiB":                    `size "0MiB" is not a whole number of KiB, MiB or GiB`,
		"1048577GiB":              `size "1048577GiB" is more than 1048576 GiB`,
		"99999999999999999999KiB": `size "99999999999999999999KiB" is more than 1048576 GiB`,
	} {
		var size Size
		if err := size.UnmarshalText([]byte(text)); err == nil || err.Error() != want {
			t.Errorf("%s: got error %v, want %s", text, err, want)
		}
	}
}

// FuzzParse looks for files that make Parse panic, return another kind of error, or return a different result the
// second time.
func FuzzParse(f *testing.F) {
	for _, bad := range badSpecs() {
		f.Add([]byte(bad.file))
	}
	f.Add([]byte("config: &a\n  devctl:provider: local\n  devctl:network: *a\n"))
	f.Add([]byte("config:\n  <<: {devctl:provider: local}\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		first, err := Parse("spec.yaml", data, "local")
		second, again := Parse("spec.yaml", data, "local")
		if err != nil {
			var problems *SpecError
			if !errors.As(err, &problems) || len(problems.Problems) == 0 {
				t.Fatalf("got error %v, want a *SpecError with problems", err)
			}
			if again == nil || err.Error() != again.Error() {
				t.Fatalf("first %v, then %v", err, again)
			}
			return
		}
		if diff := cmp.Diff(first, second, ignorePlaces()); diff != "" {
			t.Fatalf("first and second differ:\n%s", diff)
		}
		// A valid spec gives each node its own address.
		addresses := map[string]bool{first.EndpointAddress(): true}
		for _, id := range first.Identities() {
			if addresses[id.Address] {
				t.Fatalf("address %s is given out twice", id.Address)
			}
			addresses[id.Address] = true
		}
	})
}

func decodeYAML(t *testing.T, data string) any {
	t.Helper()
	var value any
	if err := yaml.NewDecoder(bytes.NewReader([]byte(data))).Decode(&value); err != nil {
		t.Fatal(err)
	}
	return value
}
