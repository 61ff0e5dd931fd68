package dockerfile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"
)

// Frontend is Docker's image that lets the BuildKit of Docker 20.10 read heredocs.
const Frontend = "docker/dockerfile:1.4"

// InstallBuildKit says how a machine gets BuildKit.
const InstallBuildKit = "install buildx: the package is docker-buildx in Debian 13, Ubuntu and Homebrew, and " +
	"docker-buildx-plugin in Docker's own repository. Debian 12's docker.io needs none. Do not set DOCKER_BUILDKIT=0"

// Builder describes what a Docker can build.
type Builder struct {
	BuildKit bool
	// OldEngine means Docker before 23, whose BuildKit knows neither heredocs nor --link.
	OldEngine bool
	// CanGet reports whether Docker has an image, or may pull it.
	CanGet func(image string) bool
}

// UnsupportedError means that a build needs more than this machine's Docker has.
type UnsupportedError struct {
	Problem string
	Fix     string
}

func (e *UnsupportedError) Error() string { return e.Problem }

// Check returns why the builder cannot build a Dockerfile, or nil. secrets says whether the build has any.
func (b Builder) Check(text string, secrets bool) *UnsupportedError {
	const noBuildKit = " needs BuildKit, but this machine only has Docker's old builder"
	if secrets && !b.BuildKit {
		return &UnsupportedError{"build.secrets" + noBuildKit, InstallBuildKit}
	}
	for _, node := range instructions(text) {
		feature := modernFeature(node)
		place := fmt.Sprintf("%s in line %d of the Dockerfile", feature, node.StartLine)
		switch {
		case feature != "" && !b.BuildKit:
			return &UnsupportedError{place + noBuildKit, InstallBuildKit}
		case hasHeredoc(node) && b.OldEngine && b.frontend(text) == "":
			return &UnsupportedError{
				place + " needs Docker 23 or later, or the image " + Frontend,
				"upgrade Docker, or give it that image with `docker pull` or `docker load`",
			}
		}
	}
	return nil
}

// Adapt returns a Dockerfile with the same result and line numbers, in a form that the builder accepts. It also returns
// the image that must read it, or "" for the one in Docker.
func (b Builder) Adapt(text string) (adapted, frontend string) {
	lines := strings.Split(text, "\n")
	frontend = b.frontend(text)
	if named, _, at, found := parser.DetectSyntax([]byte(text)); found && named != frontend {
		// Other directives only count before the first comment or empty line, so the line moves behind them.
		lines = slices.Delete(lines, at[0].Start.Line-1, at[0].Start.Line)
		end := slices.IndexFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "#") })
		lines = slices.Insert(lines, max(0, end), "")
	}
	if b.OldEngine || !b.BuildKit {
		for _, node := range instructions(text) {
			dropLink(node, lines[node.StartLine-1:node.EndLine])
		}
	}
	return strings.Join(lines, "\n"), frontend
}

var officialFrontend = regexp.MustCompile(`^(docker\.io/)?docker/dockerfile([:@]|$)`)

// frontend chooses the image that reads a Dockerfile. Many files name the official one without needing it, so they
// also build on a machine that cannot get it.
func (b Builder) frontend(text string) string {
	named, _, _, found := parser.DetectSyntax([]byte(text))
	switch {
	case found && (!officialFrontend.MatchString(named) || b.CanGet(named)):
		return named
	case b.OldEngine && slices.ContainsFunc(instructions(text), hasHeredoc) && b.CanGet(Frontend):
		return Frontend
	}
	return ""
}

var linkFlag = regexp.MustCompile(`--link(=\w+)?`)

// dropLink removes --link from the lines of an instruction. Docker's frontend ignores it on an old engine too.
func dropLink(node *parser.Node, lines []string) {
	if !slices.ContainsFunc(node.Flags, func(flag string) bool { return strings.HasPrefix(flag, "--link") }) {
		return
	}
	if n := slices.IndexFunc(lines, linkFlag.MatchString); n >= 0 {
		lines[n] = strings.Replace(lines[n], linkFlag.FindString(lines[n]), "", 1)
	}
}

// instructions returns none for a file with a mistake, which Docker reports.
func instructions(text string) []*parser.Node {
	parsed, err := parser.Parse(strings.NewReader(text))
	if err != nil {
		return nil
	}
	return parsed.AST.Children
}

func hasHeredoc(node *parser.Node) bool { return len(node.Heredocs) > 0 }

var modernFlag = regexp.MustCompile(`^--(mount|chmod|network|security|checksum|keep-git-dir|parents|exclude|unpack)\b|` +
	`\$\{?(BUILD|TARGET)PLATFORM\}?`)

// modernFeature returns a part of an instruction that only BuildKit knows, or "".
func modernFeature(node *parser.Node) string {
	if hasHeredoc(node) {
		return "the heredoc"
	}
	for _, flag := range node.Flags {
		if found := modernFlag.FindString(flag); found != "" {
			return found
		}
	}
	return ""
}
