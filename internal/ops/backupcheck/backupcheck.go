// Package backupcheck opens a backup without its stack, to check it or to export it as plain files.
//
// The engines run in scratch containers on this machine. All data passes through their input and output.
package backupcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/ops"
)

// Backup is a backup with all that opens it.
type Backup struct {
	Info       backup.Info
	Only       []backup.Part // without any, all parts are opened
	Files      backup.Reader
	Keys       backup.Keys
	Scratch    process.Scratch
	Packages   images.Packages        // of the stack, so that its images are used
	Extensions []string               // of its PostgreSQL
	Variables  func() ([]byte, error) // the project's secret variables as a .env file, for an export; it may be nil
	Show       ops.Progress
}

// Result is the outcome for one part.
type Result struct {
	Part     string `json:"part"`
	Contents string `json:"contents,omitempty"` // what a check has found
	Path     string `json:"path,omitempty"`     // what an export has written, in its folder
	Error    string `json:"error,omitempty"`
}

// Report is the outcome for a backup. It includes the parts that the backup lacks.
type Report struct {
	Backup string   `json:"backup"`
	Parts  []Result `json:"parts"`
}

// Err returns an error if a part has failed.
func (r Report) Err() error {
	failed := lists.Count(r.Parts, func(p Result) bool { return p.Error != "" })
	if failed == 0 {
		return nil
	}
	return fmt.Errorf("%d of %s of backup %s failed", failed, ops.Count(len(r.Parts), "part", "parts"), r.Backup)
}

// part is data that can be opened by itself.
type part struct {
	of     backup.Part // zero for the secrets and the archives
	name   string
	path   string // in an export
	check  func(context.Context) (contents string, err error)
	export func(context.Context, target) error
}

func (b Backup) parts() []part {
	out := b.rdbParts()
	out = append(out, lists.Map(b.Info.Postgres, b.postgresPart)...)
	out = append(out, lists.Map(b.Info.Volumes, b.volumePart)...)
	for _, a := range b.Info.Archives {
		if !a.Empty {
			out = append(out, b.archivePart(a.Name))
		}
	}
	out = append(out, b.secretParts()...)
	return lists.Filter(out, func(p part) bool { return b.selects(p.of) })
}

func (b Backup) selects(p backup.Part) bool { return len(b.Only) == 0 || slices.Contains(b.Only, p) }

// Check restores each part into a scratch container, and reads it with its engine.
func (b Backup) Check(ctx context.Context) (Report, error) {
	return b.each(ctx, "Checking", func(p part) (Result, error) {
		contents, err := p.check(ctx)
		return Result{Contents: contents}, err
	})
}

// CheckEmpty refuses a folder that has files.
func CheckEmpty(folder string) error {
	if present, _ := os.ReadDir(folder); len(present) > 0 { // Export reports other errors
		return ops.Inputf("%s is not empty: export into a new folder", folder)
	}
	return nil
}

// Export writes each part into a new or empty folder. A part only gets its name there when it is complete.
func (b Backup) Export(ctx context.Context, folder string) (Report, error) {
	if err := CheckEmpty(folder); err != nil {
		return Report{}, err
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return Report{}, err
	}
	root, err := os.OpenRoot(folder)
	if err != nil {
		return Report{}, err
	}
	defer root.Close()
	return b.each(ctx, "Exporting", func(p part) (Result, error) {
		to := target{root, "incomplete"}
		err := p.export(ctx, to)
		if err == nil {
			err = to.rename(p.path)
		}
		return Result{Path: p.path}, errors.Join(err, root.RemoveAll(to.name))
	})
}

// each continues after a part that fails, because the others may still be needed.
func (b Backup) each(ctx context.Context, doing string, do func(part) (Result, error)) (Report, error) {
	report := Report{Backup: b.Info.Name, Parts: []Result{}}
	b.Show.Start(doing + " backup " + b.Info.Name)
	for _, p := range b.parts() {
		b.Show.Wait(p.name)
		result, err := do(p)
		if ctx.Err() != nil {
			return report, fmt.Errorf("open %s: %w", p.name, context.Cause(ctx))
		}
		if err != nil {
			result = Result{Error: oneLine(err.Error())}
		}
		result.Part = p.name
		report.Parts = append(report.Parts, result)
	}
	for _, p := range lists.Filter(b.Info.MissingParts(), b.selects) {
		why := "not in the backup: " + oneLine(b.Info.WhyMissing(p))
		report.Parts = append(report.Parts, Result{Part: p.String(), Error: why})
	}
	b.Show.Done("Read backup " + b.Info.Name)
	return report, nil
}

// source writes some data. It fails if that is damaged.
type source func(io.Writer) error

// file returns the plain content of one of the backup's files.
func (b Backup) file(ctx context.Context, number int) source {
	return func(w io.Writer) error {
		plain, err := backup.OpenPlain(ctx, b.Files, b.Info, number, b.Keys)
		if err != nil {
			return err
		}
		defer plain.Close()
		_, err = io.Copy(w, plain)
		return err
	}
}

// pipe gives the data to a reader. An error of the source comes first, because it causes one in the reader.
func (s source) pipe(read func(io.Reader) error) error {
	r, w := io.Pipe()
	written := make(chan error)
	go func() {
		err := s(w)
		w.CloseWithError(err)
		written <- err
	}()
	err := read(r)
	_, _ = io.Copy(io.Discard, r) // the source only finds damage at its end
	return cmp.Or(<-written, err)
}
