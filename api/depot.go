package api

// Places on main nodes whose provider has no bucket for the stack.
const (
	// DepotDir has the folders BucketImages and BucketServices.
	DepotDir = "/var/lib/devctl/depot"
	// DepotURL stands for the DepotDir of any main node.
	DepotURL = "depot://mains"
	// DepotImages is the ServiceImages.Source of such a stack.
	DepotImages = DepotURL + "/" + BucketImages
	// SystemBackupsDir is Debian's folder for backups.
	SystemBackupsDir = "/var/backups"
)

// NodeBackupsDir returns where the first main node keeps the backups of a stack without a bucket. It outlives the stack.
func NodeBackupsDir(stack string) string { return SystemBackupsDir + "/devctl/" + stack }
