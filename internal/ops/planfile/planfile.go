// Package planfile stores an approved plan in a file, together with everything that the plan depends on. This is the
// spec by key, the program with its images, the state by resource, and every planned operation. Comparing it with the
// current values shows what has changed since.
//
// The file contains names and the values of the spec. It only contains digests of everything else. Digests of secrets
// depend on the stack's own key, so you cannot guess secrets from them without the key.
package planfile

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/version"
)

// Format identifies plan files. Version is the newest layout that this package reads, and the one that it writes.
const (
	Format  = "devctl-plan"
	Version = version.PlanFormat
)

// Sources of a plan.
const (
	Live    = "live"    // the state and the real resources
	Offline = "offline" // only the state, or nothing: no provider was asked
)

// File is an approved plan.
type File struct {
	Format  string    `json:"format"`
	Version int       `json:"version"`
	Project string    `json:"project"`
	Stack   string    `json:"stack"`
	Created time.Time `json:"created"`
	// Source is Live or Offline.
	Source string `json:"source"`
	// AllowReplace names what the plan may delete or replace although it holds data. These names were given when the
	// plan was created.
	AllowReplace []string `json:"allowReplace,omitempty"`

	Spec       map[string]string   `json:"spec"`              // by key, for example devctl:nodes.data.count; JSON of the value
	Program    map[string]string   `json:"program"`           // versions and images that the plan was computed with
	Secrets    map[string]string   `json:"secrets,omitempty"` // imported secrets by name, see Keyed
	State      map[string]Resource `json:"state"`             // by URN
	Operations []Operation         `json:"operations"`        // sorted by URN
	// Services are digests of the services in the Compose files, by name. It is nil if the files could not be read.
	Services map[string]string `json:"services,omitzero"`
	// Compared is the deployment that the plan was compared with, and what it becomes. It is nil if that is unknown.
	Compared *Compared `json:"compared,omitempty"`
	// RemovedApps are the running apps whose removal the plan has shown. It removes no others.
	RemovedApps []string `json:"removedApps,omitempty"`
	// Deployment is what the controllers would change. It is nil if they did not answer or were not asked.
	Deployment []Deployed `json:"deployment,omitempty"`
	// DeploymentKnown is set if the controllers said what runs, even if nothing would change. It is not set on a stack with
	// apps or environments, whose deployments change the proxies and the places of instances.
	DeploymentKnown bool `json:"deploymentKnown"`

	// Sum is the SHA-256 of the file without this field. It detects incomplete or edited files.
	Sum string `json:"sum"`
}

// Compared has digests of what the project runs. The services of apps and environments are not part of it.
type Compared struct {
	Settings map[string]string `json:"settings"` // by their keys in the spec
	Running  map[string]string `json:"running"`  // services by name
	// Result is what the services become, with their images. It is nil if the preview could not know all of that.
	Result map[string]string `json:"result,omitzero"`
}

// Resource is one resource of the state.
type Resource struct {
	Label      string            `json:"label"`      // readable name
	Properties map[string]string `json:"properties"` // digests by name: inputs, and outputs that are not inputs
}

// Operation is the planned change of one resource.
type Operation struct {
	Op    string            `json:"op"`
	URN   string            `json:"urn"`
	Label string            `json:"label"`
	Diff  map[string]Change `json:"diff,omitempty"` // by property path
}

// Change is a difference in a resource, with digests of the old and the new value.
type Change struct {
	Replaces bool   `json:"replaces,omitempty"`
	Old      string `json:"old,omitempty"`
	New      string `json:"new,omitempty"`
}

// Deployed is a planned change of an assignment.
type Deployed struct {
	Op   string `json:"op"` // put | delete
	Node string `json:"node"`
	Unit string `json:"unit"`
	Hash string `json:"hash"` // of the assignment
}

// digestSize is the number of bytes in a digest.
const digestSize = 12

// Digest returns the digest of a value that is not secret. The value can be anything that encodes as JSON.
func Digest(value any) string {
	sum := sha256.Sum256(encode(value))
	return hex.EncodeToString(sum[:digestSize])
}

// Keyed returns the digest of a value that may be secret. Only users who can read the stack's secrets know the key.
func Keyed(key []byte, value any) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(encode(value))
	return "keyed:" + hex.EncodeToString(mac.Sum(nil)[:digestSize])
}

func encode(value any) []byte {
	data, err := json.Marshal(value)
	if err != nil {
		panic("planfile: only values from JSON are digested: " + err.Error())
	}
	return data
}

// Write saves the plan to a file that only its owner can read.
func Write(path string, f File) error {
	f.Format, f.Version = Format, Version
	f.Sum = f.sum()
	data, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return fmt.Errorf("encode plan: %w", err)
	}
	if err := atomicfile.Write(path, append(data, '\n'), 0o600); err != nil {
		return fmt.Errorf("write plan %s: %w", path, err)
	}
	return nil
}

func (f File) sum() string {
	f.Sum = ""
	sum := sha256.Sum256(encode(f))
	return hex.EncodeToString(sum[:])
}

// maxSize is far more bytes than any plan needs.
const maxSize = 64 << 20

// Read reads a plan. Its errors say what is wrong: the file is not a plan, it is damaged, or another version of devctl
// wrote it.
func Read(path string) (File, error) {
	f, err := os.Open(path)
	if err != nil {
		return File{}, fmt.Errorf("read plan: %w", err)
	}
	defer func() { _ = f.Close() }()
	data, err := io.ReadAll(io.LimitReader(f, maxSize+1))
	if err != nil {
		return File{}, fmt.Errorf("read plan: %w", err)
	}
	if len(data) > maxSize {
		return File{}, fmt.Errorf("%s is not a devctl plan: it has more than %d MiB", path, maxSize>>20)
	}
	plan, err := parse(data)
	if err != nil {
		return File{}, fmt.Errorf("%s %w", path, err)
	}
	return plan, nil
}

// parse reads a plan. Its errors complete a sentence that starts with the file's name.
func parse(data []byte) (File, error) {
	if len(bytes.TrimSpace(data)) == 0 {
		return File{}, errors.New("is empty, not a devctl plan")
	}
	var head struct {
		Format  string `json:"format"`
		Version int    `json:"version"`
	}
	if err := json.Unmarshal(data, &head); err != nil {
		if bytes.Contains(data, []byte(`"`+Format+`"`)) {
			return File{}, fmt.Errorf("is damaged: %w", err)
		}
		return File{}, fmt.Errorf("is not a devctl plan: %w", err)
	}
	switch {
	case head.Format != Format:
		return File{}, fmt.Errorf("is not a devctl plan: its format is %q, not %q", head.Format, Format)
	case head.Version > Version:
		return File{}, fmt.Errorf("was created by a newer devctl: its version is %d, and this devctl reads %d", head.Version, Version)
	case head.Version < Version:
		return File{}, fmt.Errorf("is damaged: unknown plan version %d", head.Version)
	}
	var f File
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return File{}, fmt.Errorf("is damaged: %w", err)
	}
	if f.Sum != f.sum() {
		return File{}, errors.New("is damaged or was edited: its checksum does not match")
	}
	return f, nil
}

// SecretDigest returns a digest that only the key's owner can compare. Without a key it only says that there is a
// value.
func SecretDigest(key string, value any) string {
	if key == "" {
		return "set"
	}
	return Keyed([]byte(key), value)
}
