// Command owners chooses slow tests for scripts/test, from the table in table.go. Run it in the repository's root.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

const usage = `usage:
  owners areas                 list the areas
  owners repeats               list the tests that only a soak runs
  owners pages TestX           list the pages of the manual that a test reads
  owners area AREA             print the plan of an area
  owners changed BASE [AREA]   print the plan for the changes since BASE, and its reasons to stderr
  owners changed-areas BASE    print the areas of that plan as JSON, and its reasons to stderr`

func main() {
	if err := run(".", os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
}

func run(c checkout, args []string, out, reasons io.Writer) error {
	subject := word(args, 1)
	switch word(args, 0) {
	case "areas":
		return writeLines(out, areas())
	case "repeats":
		return writeLines(out, repeats())
	case "pages":
		return writeLines(out, pagesOf(strings.TrimPrefix(subject, "Test")))
	case "area":
		return c.planArea(subject, out)
	case "changed":
		p, choices, err := c.choose(subject, word(args, 2), reasons)
		p.writePlan(out, choices...)
		return err
	case "changed-areas":
		_, choices, err := c.choose(subject, "", reasons)
		if err != nil {
			return err
		}
		return json.NewEncoder(out).Encode(chosenAreas(choices))
	}
	return errors.New(usage)
}

// word returns an argument, or "" if it is missing.
func word(args []string, index int) string {
	if index >= len(args) {
		return ""
	}
	return args[index]
}

func writeLines(w io.Writer, lines []string) error {
	for _, line := range lines {
		if _, err := fmt.Fprintln(w, line); err != nil {
			return fmt.Errorf("print the list: %w", err)
		}
	}
	return nil
}

func checkArea(area string) error {
	if !slices.Contains(areas(), area) {
		return fmt.Errorf("unknown area %q: set RUN to one of: %s", area, strings.Join(areas(), " "))
	}
	return nil
}

func (c checkout) project() (project, error) {
	files, err := c.files()
	if err != nil {
		return project{}, err
	}
	return readProject(os.DirFS(string(c)), files)
}

func (c checkout) planArea(area string, out io.Writer) error {
	p, err := c.project()
	if err := errors.Join(err, checkArea(area)); err != nil {
		return err
	}
	p.writePlan(out, p.ofArea(area))
	return nil
}

// choose returns the choices for the changes since base, and explains them. With an area, it leaves out all others.
func (c checkout) choose(base, area string, reasons io.Writer) (project, []choice, error) {
	p, err := c.project()
	if err != nil {
		return p, nil, err
	}
	files, err := c.changed(base)
	if err != nil {
		return p, nil, err
	}
	choices := p.ofChanges(files)
	if area != "" {
		if err := checkArea(area); err != nil {
			return p, nil, err
		}
		choices = slices.DeleteFunc(choices, func(one choice) bool { return one.area != area })
	}
	fmt.Fprintf(reasons, "Changed files since %s: %d\n", base, len(files))
	for _, one := range choices {
		fmt.Fprintln(reasons, one)
	}
	return p, choices, nil
}
