package compose

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// doubling returns variables of which each has twice the size of the one before.
func doubling(format string) string {
	text := "V0=xxxxxxxx\n"
	for i := range 40 {
		text += fmt.Sprintf(format, i+1, i)
	}
	return text
}

func TestLimits(t *testing.T) {
	t.Parallel()
	const (
		web      = "services:\n  web:\n    image: a\n"
		doubled  = "V%d=${V%d}${V%[2]d}\n"
		tooLarge = "leads to more than 2 MiB when variables are replaced"
		tooMuch  = "leads to more than 16 MiB of text"
	)
	repeat := strings.Repeat
	large := repeat("x", 1<<20)
	deep := "x-a: " + repeat("{a: ", 2000) + "1" + repeat("}", 2000)
	variable := func(value string) string { return web + `    environment: {A: "` + value + `"}` }

	type texts = map[string]string
	for name, tc := range map[string]struct {
		compose string
		others  texts
		want    string
	}{
		".env doubles":                     {web, texts{".env": doubling(doubled)}, ".env: line 17 " + tooLarge},
		"a variable doubles itself":        {web, texts{".env": "A=x\n" + repeat("A=$A$A\n", 40)}, tooLarge},
		"values with several lines double": {web, texts{".env": doubling("V%d=\"$V%d\nx=$V%[2]d\"\n")}, tooLarge},
		"an env_file doubles":              {web + "    env_file: vars", texts{"vars": doubling(doubled)}, "vars: line 17 " + tooLarge},
		"an env_file repeats an earlier one": {web + "    env_file: [one, two]",
			texts{"one": "A=" + large, "two": "B=" + repeat("$A", 3000)}, tooLarge},
		"a label_file doubles": {web + "    label_file: vars", texts{"vars": doubling(doubled)}, tooLarge},
		"the .env of an include doubles": {"include: [sub/a.yml]",
			texts{"sub/a.yml": web, "sub/.env": doubling(doubled)}, "sub/.env: line 17 " + tooLarge},
		"many variables": {web, texts{".env": numbered("V%d=a\n", 10_001)}, "has 10001 variables, must be at most 10000"},
		"many services have an env_file": {"services:\n" + numbered("  s%d: {image: a, env_file: vars}\n", 100),
			texts{"vars": numbered("V%d=a\n", 5000)}, "env_file: leads to more than 200000 keys and values"},

		"depth":                      {web + deep, nil, "team.yaml:4:402: is nested more than 100 levels deep"},
		"depth in a second document": {web + "---\n" + deep, nil, "is nested more than 100 levels deep"},
		"an alias in its anchor":     {web + "x-a: &a [*a]", nil, "is nested more than 100 levels deep"},
		"many documents":             {repeat(web+"---\n", 200), nil, "more than 100 YAML documents"},
		"a long list": {web + "    command: [" + repeat("a,", 10_001) + "]", nil,
			"team.yaml:4:14: has 10001 items in one list, must be at most 10000"},
		"aliases of a text": {"x-a: &a " + large + "\n" + web + "    command: [" + repeat("*a,", 3000) + "]", nil, tooMuch},
		"aliases of a list": {web + "x-a: &a [" + repeat("a,", 1000) + "]\nx-b: [" + repeat("*a,", 1000) + "]", nil,
			"leads to more than 200000 keys and values"},
		"extends": {web + "    user: " + large + "\n" + numbered("  s%d: {extends: web}\n", 400), nil, tooMuch},
		"a variable names an included file": {"include: ['${NAME}.yml']",
			texts{".env": "NAME=a", "a.yml": web + deep}, "a.yml:4:402: is nested more than 100 levels deep"},
		"a default names an extended file": {"services: {app: {extends: {file: '${NAME:-a}.yml', service: web}}}",
			texts{"a.yml": web + deep}, "a.yml:4:402: is nested more than 100 levels deep"},

		"a large variable, often":   {variable(repeat("$A", 3000)), texts{".env": "A=" + large}, tooMuch},
		"a large variable in ports": {web + "    ports: [" + repeat("$A", 3000) + "]", texts{".env": "A=" + large}, tooMuch},
		"many defaults":             {variable(repeat("${X:-a}", 1001)), nil, "more than 1000 variables with defaults"},
		"defaults in a long line":   {variable(repeat("${X:-a}", 100) + large), nil, tooMuch},
		"nested defaults":           {variable(repeat("${X:-", 21) + repeat("}", 21)), nil, "more than 20 levels deep"},

		"the name of a volume": {fmt.Sprintf(web+"    volumes: [%s:/a]\nvolumes: {%[1]s: }", repeat("v", 181)), nil,
			"has a name of 181 characters, must be at most 180"},
		"an alias":             {web + "    container_name: " + repeat("a", 254), nil, "must be a host name"},
		"the path of a volume": {web + "    volumes: [/" + repeat("a", 256) + "]", nil, "at most 255 bytes in each name"},
		"the path of a tmpfs":  {web + "    tmpfs: " + repeat("/a", 2048), nil, "4095 in all"},
		"the path of a config": {web + "    configs: [{source: a, target: " + repeat("a", 256) + "}]\nconfigs: {a: {content: b}}",
			nil, "at most 255 bytes in each name"},
	} {
		t.Run(name, func(t *testing.T) {
			content := texts{"team.yaml": tc.compose}
			maps.Copy(content, tc.others)

			_, err := Load(team(files(t, content)), nil, &Vault{})

			if !errors.As(err, new(*stacks.SpecError)) || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %.1000v\nwant %s", err, tc.want)
			}
		})
	}
}

func TestLimitsOfFiles(t *testing.T) {
	t.Parallel()
	one := files(t, map[string]string{"team.yaml": "services: {web: {image: a}}"})
	_, err := Load(team(slices.Repeat(one, 1001)), nil, &Vault{})
	if !strings.Contains(fmt.Sprint(err), "is one of 1001 Compose files in a project, must be at most 1000") {
		t.Errorf("got %v", err)
	}
}

func TestLimitsOfParsedVariables(t *testing.T) {
	t.Parallel()
	_, err := variables.Parse(doubling("V%d=$V%d$V%[2]d\n"))
	if err == nil || !strings.Contains(err.Error(), "more than 2 MiB") {
		t.Errorf("got %v", err)
	}
}

func TestLimitsIgnoreWhatDoesNotExpand(t *testing.T) {
	t.Parallel()
	text := doubling("V%d='$V%d$V%[2]d'\n") + doubling("# V%d=$V%d$V%[2]d\n") + doubling("V%d=$$V%d$$V%[2]d\n")
	if _, err := variables.Parse(text); err != nil {
		t.Error(err)
	}
}

// TestManyPaths would not end if a check followed each path through the services.
func TestManyPaths(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"depends_on", "links", "volumes_from"} {
		t.Run(key, func(t *testing.T) {
			text := "volumes: {data: }\nservices:\n" + numbered("  s%d: {image: a, volumes: [data:/a]}\n", 3)
			for i := 3; i < 100; i++ {
				text += fmt.Sprintf("  s%d: {image: a, %s: [s%d, s%d, s%d]}\n", i, key, i-1, i-2, i-3)
			}

			services, err := Load(team(files(t, map[string]string{"team.yaml": text})), nil, &Vault{})
			if err != nil {
				t.Fatal(err)
			}

			last := services[len(services)-1]
			if len(last.DependsOn) != 3 && len(last.Volumes) != 1 {
				t.Errorf("%s has the dependencies %v and the volumes %v", last.Name, last.DependsOn, last.Volumes)
			}
		})
	}
}

func TestDependencies(t *testing.T) {
	t.Parallel()
	const optional = "a: {image: a, depends_on: {b: {condition: service_started, required: false}}}"
	for services, want := range map[string]string{
		"a: {image: a, depends_on: [b]}, b: {image: a, depends_on: [c]}, c: {image: a, depends_on: [b]}": "services.b.depends_on: " +
			"leads in a circle, b -> c -> b: remove one of them",
		"a: {image: a, depends_on: [b]}, b: {image: a, profiles: [x]}": `services.a: depends on undefined service "b"`,
		optional: `services.a: depends on undefined service "b"`,
		optional + ", b: {image: a, profiles: [x]}": "<nil>",
	} {
		_, err := Load(team(files(t, map[string]string{"team.yaml": "services: {" + services + "}"})), nil, &Vault{})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", services, err, want)
		}
	}
}
