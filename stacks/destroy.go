package stacks

// destroyKeys are accepted, and have no effect.
var destroyKeys = []key{
	{path: "devctl:destroy", doc: "Has no effect. `devctl destroy` needs a complete last backup, or `--no-backup`.",
		want: "a mapping with the key onFailedBackup"},
	{path: "devctl:destroy.onFailedBackup", example: "stop",
		doc:   "Has no effect.",
		want:  "stop or continue",
		enum:  []string{"stop", "continue"},
		field: func(*Spec) any { return new(string) }},
}
