package main

// owner names the slow tests that cover some paths. Each field is a list of words.
type owner struct {
	// area is the group that `make test-all RUN=AREA` runs, and that gets its own machine on GitHub.
	area string
	// paths are folders, folders with all below them (folder/...), or patterns of files. The longest match wins.
	paths string
	// tests are in test/e2e or test/rehearsal. Their names lack the prefix Test.
	tests string
	// steps are those of the TestServers... rehearsals. `make test-changed` adds the steps that they need.
	steps string
	// packages are other packages whose long tests cover the paths.
	packages string
	// repeats are long forms, or have another engine, size, client, example or release. Only `make soak` runs them.
	repeats string
}

const (
	restArea   = "rest"   // also has the end-to-end tests that no owner names
	cloudsArea = "clouds" // also has such rehearsals
	kernelArea = "kernel" // has all TestKernel..., which emulate processors: they run by name, or in a soak
)

// chains are the rehearsals whose steps can be chosen.
const chains = "ServersGrow ServersLost ServersMove ServersUpdate"

// The tests of one owner should take about 20 minutes at most. Code that everything uses gets a broad test, not all.
var owners = []owner{
	{area: restArea, tests: "FromNothingToDestroyed WorkingMains",
		paths: ". cmd/... internal/base/... internal/api/... internal/daemon internal/kinds internal/kinds/kind"},
	{area: restArea, tests: "FromNothingToDestroyed",
		paths: "internal/cli internal/cli/session internal/cli/view internal/cli/commands internal/cli/statuscmd " +
			"internal/cli/cmdutil internal/cli/prompt internal/cli/completion " +
			"internal/cli/nodecmd internal/cli/configcmd internal/cli/planview internal/cli/progress internal/cli/output " +
			"internal/cli/background internal/ops internal/ops/verify internal/ops/remote internal/ops/offline " +
			"internal/ops/planfile internal/ops/resources internal/ops/outdated internal/ops/updates test/e2e"},
	{area: restArea, paths: "docs internal/cli/docscmd internal/cli/manual"},
	{area: restArea, paths: ".github/... scripts test/owners", packages: "test/suite"},
	{area: restArea,
		paths: ".ci tools/... test/... internal/cli/clitest internal/ops/opstest internal/controller/controllertest " +
			"examples/zookeeper/..."},

	{area: "services", tests: "Services Containers Singleton Drain", packages: "internal/controller",
		paths: "internal/kinds/services/containers internal/planner internal/kinds/scheduler internal/ops/rollout " +
			"internal/ops/instances internal/ops/transfer internal/cli/servicecmd internal/agent/readiness units " +
			"internal/controller/assign internal/controller/rollout internal/controller/history internal/controller/runs " +
			"examples/guestbook/..."},
	{area: "services", tests: "Compose Init InitForATeam Tutorial", repeats: "Examples Team",
		paths: "internal/ops/compose internal/ops/servicediff internal/ops/picored internal/ops/variables internal/ops/variablekeys " +
			"internal/ops/gitignore examples/shop/... examples/team/..."},
	{area: "services", tests: "Services Environments Promotion", steps: "deploy apps", packages: "internal/controller",
		paths: "internal/ops/deploy internal/controller/deploy internal/kinds/services/environments internal/api/owner"},
	{area: "services", tests: "Init Compose Services VolumeBackups", steps: "grow health", paths: "internal/agent/healthcheck"},
	{area: "services", tests: "OwnDatabase", packages: "internal/controller",
		paths: "internal/controller/databases internal/agent/stopkills"},
	{area: "services", tests: "CI Environments",
		paths: "internal/cli/cicmd internal/ops/workflows/... action.* test/runner"},
	{area: "services", tests: "Compose Promotion", steps: "deploy",
		paths: "internal/image/... internal/ops/serviceimages internal/controller/imagerelay"},
	{area: "services", tests: "Network Ports Hosts Drain",
		paths: "internal/proxy/... internal/network/... internal/kinds/services/routes internal/kinds/web/balancer"},
	{area: "services", tests: "Hosts Tutorial", steps: "dns",
		paths: "internal/kinds/web/... internal/ops/reach examples/dns/... test/acme test/knot"},
	{area: "services", steps: "cut-off", paths: "internal/kinds/web/externalbalancer"},
	{area: "services", tests: "Drain SpareWorkers", packages: "internal/controller",
		paths: "internal/controller/scaling internal/controller/autoscale internal/kinds/capacity"},
	{area: "services", tests: "Drain", paths: "internal/kinds/observability/logshipping/..."},
	{area: "services", tests: "VolumeBackups",
		paths: "internal/kinds/services/volumebackups/... internal/ops/volumes internal/controller/volumes"},
	{area: "services", tests: "ReplicatedFolders", paths: "internal/kinds/services/folders/..."},

	{area: "redis", tests: "PrimaryLost RedisServers Reshard DiskFull Valkey", repeats: "FaultsOnValkey",
		paths: "internal/redis/... internal/kinds/redis/..."},
	{area: "redis", tests: "Backup BackupWithoutAShard RecoverFromBackup LastBackup", repeats: "BackupOnValkey",
		steps: "backup", packages: "internal/controller",
		paths: "internal/backup/... internal/kinds/backups/... internal/kinds/redis/redisbackups internal/ops/backups " +
			"internal/ops/backupcheck internal/cli/backupcmd"},
	{area: "redis", tests: "Backup RedisServers Reshard", paths: "internal/redis/scan internal/ops/redisops internal/cli/rediscmd"},

	{area: "postgres", tests: "Postgres PostgresAdministration", repeats: "DatabaseClients",
		steps: "restart moves",
		paths: "internal/postgres/... internal/kinds/postgres/... internal/kinds/services/holds " +
			"internal/ops/postgresops internal/cli/postgrescmd " +
			"internal/proxy/haproxy/primary.go internal/proxy/haproxy/holds.go internal/proxy/haproxy/waiting.lua"},
	{area: "postgres", tests: "PostgresBackups",
		paths: "internal/postgres/pgbackrest internal/kinds/postgres/postgresbackups internal/backup/wal"},

	{area: "faults", tests: "Faults Trouble", repeats: "WorkDuringFaults", packages: "internal/controller",
		paths: "internal/controller/... internal/agent/... internal/proxy/keepalived"},
	{area: "faults", tests: "Faults SmallStack", steps: "restore-etcd", packages: "internal/controller",
		paths: "internal/etcd/... internal/ops/etcdrestore internal/controller/snapshots internal/controller/etcdmaintenance"},
	{area: "faults", tests: "Chaos", packages: "internal/controller",
		paths: "internal/kinds/maintenance/chaos internal/kinds/maintenance/disruption internal/kinds/window internal/ops/chaosprobe"},
	{area: "faults", steps: "reboot updates", packages: "internal/controller", paths: "internal/kinds/maintenance/patching"},
	{area: "faults", tests: "NoDocker DockerDiesHalfWay DockerRestarted Interrupted SmallStack",
		paths: "internal/clouds/localcloud/... components/local internal/engine internal/engine/plugin " +
			"internal/clouds/provider"},

	{area: "monitoring", tests: "Monitoring",
		paths: "internal/kinds/observability/monitoring/... internal/kinds/observability/alarms/... internal/cli/alarmcmd"},
	{area: "monitoring", tests: "Console", paths: "internal/console/... internal/cli/consolecmd internal/redis/getaredis test/browser"},

	{area: "security", tests: "Certificates SecretsStaySecret", packages: "internal/controller",
		repeats: "CertificatesExpire TLSBetweenNodes",
		paths: "internal/pki internal/ops/access internal/ops/secrets " +
			"internal/cli/secretcmd internal/controller/access internal/controller/nodeauth " +
			"internal/controller/passwords internal/controller/server internal/agent/sshd"},
	{area: "security", tests: "Login", paths: "internal/kinds/web/login internal/sso/..."},

	{area: "laptop", tests: "DockerInVM", paths: "internal/proxy/gateway internal/base/dial internal/ops/host"},

	{area: "upgrade", tests: "Upgrade OlderRelease RecoverOldBackups", steps: "upgrade", paths: "api/... go.mod go.sum test/compat test/released"},
	{area: "upgrade", tests: "Changes",
		paths: "internal/cli/upcmd internal/cli/apply internal/cli/deploycmd internal/cli/clustercmd " +
			"internal/cli/stackcmd internal/ops/provision internal/ops/guard " +
			"internal/ops/stackstate images/..."},
	{area: "upgrade", tests: "Changes", steps: "remove new-build cut-in-up", packages: "internal/controller",
		paths: "internal/ops/machines"},

	{area: cloudsArea, tests: "AWS", repeats: "SmallAWS", packages: "test/clouds",
		paths: "internal/clouds/aws/... components/aws internal/proxy/endpoint test/rehearsal/awssim test/rehearsal/aws*"},
	{area: cloudsArea, tests: "DigitalOcean", repeats: "SmallDigitalOcean ManagedDroplets", packages: "test/clouds",
		paths: "internal/clouds/digitalocean/... components/digitalocean internal/controller/fleet " +
			"test/rehearsal/dosim test/rehearsal/digitalocean*"},
	{area: cloudsArea, tests: "DigitalOcean", packages: "test/clouds",
		paths: "internal/clouds internal/clouds/driver/... internal/clouds/metadata internal/clouds/program components " +
			"ignition/... internal/ops/orphans test/rehearsal/..."},
	{area: cloudsArea, packages: "test/clouds",
		paths: "stacks components/componentstest internal/clouds/price internal/engine/fakeprovider/... internal/ops/cloudaccount internal/cli/cloudcmd " +
			"internal/ops/drafts internal/ops/specedit test/clouds/..."},
	{area: cloudsArea, tests: "OwnProgram", packages: "test/clouds", paths: "cluster examples/pulumi/..."},
	{area: cloudsArea, tests: "ServersGrow", paths: "internal/clouds/servers/... components/servers internal/ops/ownservers"},
	{area: cloudsArea, tests: "Drain", steps: "snippets", paths: "ignition/snippet"},
	{area: cloudsArea, tests: "ServersGrow", steps: "snippets", paths: "internal/clouds/servers/install"},
	{area: cloudsArea, tests: chains, paths: "test/rehearsal/servers*"},
	{area: cloudsArea, steps: "scan-one closed-link grow", paths: "internal/network/hostnet internal/clouds/preflight"},
	{area: cloudsArea, steps: "laptop", paths: "internal/ops/statecopy internal/clouds/servers/statestore"},
	{area: cloudsArea, steps: "backup no-bucket",
		paths: "internal/controller/mainfiles internal/api/mainlink internal/clouds/servers/serverstore"},

	{area: "release", tests: "Dist", paths: "internal/release Makefile scripts/install scripts/deb"},

	{area: kernelArea},
}

// stepNeeds names the steps that must come before a step.
var stepNeeds = map[string]string{
	"add":            "grow",
	"mistakes":       "apps grow",
	"remove":         "add",
	"tidy-up":        "lose-two",
	"moves":          "balancer",
	"cut-off":        "balancer",
	"death":          "balancer",
	"reboot-address": "keepalived",
	"updates":        "replace-3 keepalived",
}

// readers names the tests that read a page of the manual. All others keep their results when the manual changes.
var readers = map[string]string{
	"docs/start.md":          "Tutorial",
	"docs/guides/butane.md":  "Drain",
	"docs/guides/clients.md": "FromNothingToDestroyed",
}
