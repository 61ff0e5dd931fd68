package stacks

const (
	onFailedBackupKey = "devctl:destroy.onFailedBackup"
	stopDestroy       = "stop"
)

// Destroy has the settings of `devctl destroy`.
type Destroy struct {
	OnFailedBackup string `json:"onFailedBackup,omitempty"`
}

// NeedsBackup reports whether --yes is not enough to continue after the last backup has failed.
func (d Destroy) NeedsBackup() bool { return d.OnFailedBackup == stopDestroy }

var destroyKeys = []key{
	{path: "devctl:destroy", doc: "What `devctl destroy` does.", want: "a mapping with the key onFailedBackup"},
	{path: onFailedBackupKey, example: stopDestroy,
		doc: "What `destroy --yes` does if its last backup fails. Default: continue. " +
			"`stack init` writes stop for your app on servers and clouds.",
		want:  "stop or continue",
		enum:  []string{stopDestroy, "continue"},
		field: func(s *Spec) any { return &s.Destroy.OnFailedBackup }},
}
