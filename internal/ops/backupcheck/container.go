package backupcheck

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/kinds/kind"
)

// imageOf returns the image that a kind runs when its setting is on.
func imageOf(k kind.Kind, setting string) images.Extra {
	image := k.Spec.Images(api.Deployment{Settings: map[string]json.RawMessage{setting: []byte("true")}})[0]
	return images.Extra{Name: image.Name, Sources: image.Sources}
}

// container is a scratch container with an engine.
type container struct{ exec process.Exec }

func (b Backup) withContainer(ctx context.Context, engine images.Extra, use func(container) error) error {
	image, err := images.Standalone(engine, b.Packages)
	if err != nil {
		return err
	}
	return b.Scratch(ctx, image, b.Show.Wait, func(exec process.Exec) error { return use(container{exec}) })
}

// maxSaid is how many bytes of a program's last words go into an error.
const maxSaid = 600

// run fails with the program's messages. Without Stdout, these include its output.
func (c container) run(ctx context.Context, o process.Options) error {
	var said strings.Builder
	o.Stderr = &said
	if o.Stdout == nil {
		o.Stdout = &said
	}
	exit, err := c.exec(ctx, o)
	if err == nil && exit != 0 {
		return fmt.Errorf("%s (exit code %d)", api.Tail(oneLine(said.String()), maxSaid), exit)
	}
	return err
}

func (c container) output(ctx context.Context, argv ...string) (string, error) {
	var out strings.Builder
	err := c.run(ctx, process.Options{Argv: argv, Stdout: &out})
	return out.String(), err
}

// feed runs a command with data as its input.
func (c container) feed(ctx context.Context, data source, argv ...string) error {
	return data.pipe(func(r io.Reader) error { return c.run(ctx, process.Options{Argv: argv, Stdin: r}) })
}

// unpack extracts tar files that follow each other.
func (c container) unpack(ctx context.Context, tars source, folder, options string) error {
	return c.feed(ctx, tars, shell(`mkdir -p "$1"; tar --extract --ignore-zeros --directory="$1" `+options, folder)...)
}

// pack returns a folder as a tar file.
func (c container) pack(ctx context.Context, folder string, options ...string) source {
	argv := append([]string{"tar", "--create", "--numeric-owner", "--directory=" + folder}, options...)
	return func(w io.Writer) error { return c.run(ctx, process.Options{Argv: append(argv, "."), Stdout: w}) }
}

// shell returns the command that runs a script up to its first error.
func shell(script string, args ...string) []string {
	return append([]string{"sh", "-ec", script, "sh"}, args...)
}

// oneLine also keeps names from a backup from controlling a terminal.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || unicode.IsControl(r) }), " ")
}
