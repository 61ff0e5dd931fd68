package version

// Feature is something that the nodes of older releases lack. Its value is the first release that has it.
type Feature string

// MissingIn reports whether a release lacks the feature.
func (f Feature) MissingIn(release string) bool { return Before(release, string(f)) }

// The features that a stack only gets when its upgrade is complete, or that change how a node is treated.
const (
	Egress            Feature = "0.2.0"
	EnvironmentUnits  Feature = "0.2.0" // agents run them
	Hosts             Feature = "0.2.0"
	Metrics           Feature = "0.2.0"
	Postgres          Feature = "0.2.0"
	ReplicatedFolders Feature = "0.2.0"
	Resharding        Feature = "0.2.0"
	UserSSHKeys       Feature = "0.2.0"

	Environments     Feature = "0.3.0" // controllers keep them
	NamedRedis       Feature = "0.3.0" // x-devctl.redis
	PostgresSettings Feature = "0.3.0"
	TLSBetweenNodes  Feature = "0.3.0"
	Valkey           Feature = "0.3.0"

	PortReports   Feature = "0.4.0" // agents say whether an instance listens
	RedisSettings Feature = "0.4.0"
	TimeZones     Feature = "0.4.0"
	Wildcards     Feature = "0.4.0" // and own certificates

	Apps       Feature = "0.5.0"
	FrontPages Feature = "0.5.0" // redirects, error pages and the log of requests

	CheckPaths         Feature = "0.6.0"
	DatabaseReferences Feature = "0.6.0"
	DrainedPrimaries   Feature = "0.6.0" // controllers move them away
	ExternalBalancers  Feature = "0.6.0"
	StickyAndCompress  Feature = "0.6.0"
	StoppedRuns        Feature = "0.6.0" // commands in a stopped service

	DatabaseProxy Feature = "0.7.0"
	LogShipping   Feature = "0.7.0"
	RedisHandover Feature = "0.7.0" // members of Redis servers hand over before they stop, and Redis limits its clients' buffers
)
