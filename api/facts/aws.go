package facts

// AWS is the name of Amazon's cloud.
const AWS = "aws"

var aws = Cloud{
	Name: AWS, Title: "AWS", Machines: "instances", Console: "AWS's console", Replacer: "devctl",

	Zones:        true,
	Slots:        true,
	FixedMains:   true,
	HidesBackups: true,
	UserData:     16 << 10,
	ImageMonths:  24,
	BucketURL:    func(_, bucket string) string { return "s3://" + bucket },
}

// SlotRange is the description of the range that each subnet reserves for slots.
const SlotRange = "Main and data nodes"
