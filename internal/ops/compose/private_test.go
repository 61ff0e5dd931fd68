package compose

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/bindmounts"
	"devctl/stacks"
	"devctl/test/program"
)

// shopScript writes a project with two stacks, whose files with secrets all say "secret".
const shopScript = `mkdir stacks db api certs
echo 'name: shop
runtime: go
stackConfigDir: stacks' >Pulumi.yaml
for stack in prod staging; do
	echo "config: {'devctl:provider': local, 'devctl:envFile': .env.$stack,
  'devctl:services': [../compose.yaml, ../compose.$stack.yaml]}" >stacks/Pulumi.$stack.yaml
	echo "services: {web: {env_file: [{path: $stack.vars}]}}" >compose.$stack.yaml
	echo A=secret | tee $stack.vars db/$stack.txt api/.env.$stack >.env.$stack
done
echo 'services:
  web: {build: ., env_file: [secrets.env, api/.env], secrets: [db, key], volumes: ["./:/site:ro"]}
secrets: {db: {file: "db/${DEVCTL_STACK}.txt"}, key: {file: key}}' >compose.yaml
echo 'services: {web: {env_file: laptop.vars}}' >compose.override.yaml
printf 'FROM scratch\nCOPY . .\n' >Dockerfile
echo A=secret | tee secrets.env laptop.vars .env.development api/.env.local certs/key.pem linked.vars >.envrc
ln -s certs/key.pem key
ln -s linked.vars .env.linked
echo A=1 | tee index.html .env.example api/.env.sample .env.test >.env
touch .DS_Store api/._index.html
`

// shop is the folder of that project.
type shop struct {
	*testing.T
	dir string
}

func newShop(t *testing.T) shop {
	s := shop{t, realPath(t.TempDir())}
	s.sh(shopScript)
	return s
}

func (s shop) sh(script string) {
	s.Helper()
	program.Must(s.T, "env", "-C", s.dir, "bash", "-ec", script)
}

func (s shop) spec(stack string) *stacks.Spec {
	s.Helper()
	project, err := stacks.FindProject(s.dir)
	if err != nil {
		s.Fatal(err)
	}
	spec, err := project.Load(stack)
	if err != nil {
		s.Fatal(err)
	}
	return spec
}

func (s shop) web(spec *stacks.Spec) Service {
	s.Helper()
	services, err := Load(spec, nil, &Vault{})
	if err != nil {
		s.Fatal(err)
	}
	return services[0]
}

// mounted returns the regular files of a copy that have content.
func (s shop) mounted(c images.Copy) string {
	s.Helper()
	var names []string
	err := bindmounts.Walk(c, func(name string, info fs.FileInfo) error {
		if info.Mode().IsRegular() && info.Size() > 0 {
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		s.Fatal(err)
	}
	return strings.Join(names, " ")
}

// built returns the same for the context that Docker gets.
func (s shop) built(web Service, reads ...string) string {
	s.Helper()
	build, folder := *web.Source.Build, filepath.Join(s.TempDir(), "context")
	build.Reads = reads
	if err := build.Copy(s.Context(), folder); err != nil {
		s.Fatal(err)
	}
	return s.mounted(images.Copy{Source: folder})
}

// hashes returns those of the service's build and mount.
func (s shop) hashes(stack string) [2]string {
	s.Helper()
	web := s.web(s.spec(stack))
	built, buildErr := web.Source.Build.Hash()
	mounted, mountErr := bindmounts.Pack(s.Context(), io.Discard, web.Parts)
	if buildErr != nil || mountErr != nil {
		s.Fatal(buildErr, mountErr)
	}
	return [2]string{built, mounted}
}

func TestFilesThatAreSecretByTheirUse(t *testing.T) {
	t.Parallel()
	const own = " compose.override.yaml compose.prod.yaml compose.staging.yaml compose.yaml index.html " +
		"stacks/Pulumi.prod.yaml stacks/Pulumi.staging.yaml"
	for name, tc := range map[string]struct{ script, variables, nested string }{
		"without Git": {variables: ".env.example", nested: " api/.env.sample"},
		"with Git": {
			script:    "git init -q; git add .env .env.example .env.test .env.prod .env.staging secrets.env",
			variables: ".env .env.example .env.test",
		},
		"below the top of a repository": {
			script:    "git init -q ..; git add .env api/.env.sample",
			variables: ".env",
			nested:    " api/.env.sample",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.sh(tc.script)
			web := s.web(s.spec("prod"))

			if diff := cmp.Diff(tc.variables+" Dockerfile"+tc.nested+" index.html", s.mounted(web.Parts[0])); diff != "" {
				t.Errorf("the mount (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(tc.variables+" Dockerfile Pulumi.yaml"+tc.nested+own, s.built(web)); diff != "" {
				t.Errorf("the build (-want +got):\n%s", diff)
			}
			if s.hashes("prod")[0] != s.hashes("staging")[0] {
				t.Error("production cannot take the image of staging")
			}
		})
	}
}

func TestNamedFilesStay(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sh(`echo 'services: {web: {env_file: prod.vars, volumes: ["./secrets.env:/site/secrets.env:ro"]}}' >compose.prod.yaml`)
	web := s.web(s.spec("prod"))

	got := s.built(web, ".env.prod", "key", "db", ".env*")
	if !strings.Contains(got, ".env.prod ") || !strings.Contains(got, "certs/key.pem") || strings.Contains(got, "db/") ||
		strings.Contains(got, ".env.development") {
		t.Errorf("the build has %s", got)
	}

	var archive strings.Builder
	if _, err := bindmounts.Pack(t.Context(), &archive, web.Parts); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(archive.String(), "1/secrets.env") || strings.Contains(archive.String(), "A=secret") {
		t.Error("the folder must have an empty file as the mount point")
	}
	if !strings.Contains(fmt.Sprint(web.Files), "/site/secrets.env") {
		t.Errorf("the service has the files %v", web.Files)
	}
}

func TestAppsLeaveOutTheFilesOfAllStacks(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sh(`rm -r Pulumi.yaml stacks; echo 'app: shop' >devctl.yaml; echo A=1 | tee .env.qa >devctl.staging.secrets
		git init -q; git add .env.qa .env.staging .env.prod .env.example`)
	running := api.Deployment{Stack: "prod"}
	running.Apps.Spec = "config: {'devctl:provider': local}"
	spec, err := stacks.AppFolder{Dir: s.dir}.Spec("shop", running)
	if err != nil {
		t.Fatal(err)
	}
	web := s.web(spec)

	if got := s.mounted(web.Parts[0]); got != ".env.example Dockerfile index.html" {
		t.Errorf("the mount has %s", got)
	}
	if got := s.built(web); strings.Contains(got, ".env.staging") || strings.Contains(got, ".vars") {
		t.Errorf("the build has %s", got)
	}
}

func TestStackFileThatTheAppReads(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sh("echo VITE_URL=shop.test >.env.prod")
	const want = "leaves out .env.prod, and no service gets its VITE_URL: if the app reads that file, name it in a COPY"
	if _, warnings := Remarks(s.spec("prod"), nil); !strings.Contains(fmt.Sprint(warnings), want) {
		t.Errorf("got %v, want %q", warnings, want)
	}
	s.sh("echo 'COPY .env.prod ./' >>Dockerfile")
	if _, warnings := Remarks(s.spec("prod"), nil); strings.Contains(fmt.Sprint(warnings), want) {
		t.Errorf("with a COPY: %v", warnings)
	}
}

func TestEachLaptopGivesTheSameImages(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sh("echo '#!/bin/sh' >start; chmod +x start; git init -q; git add .")
	want := s.hashes("prod")
	for _, script := range []string{
		"echo finder | tee db/.DS_Store >._start",
		"chmod -R 777 .; git config core.fileMode false",
		"chmod 644 start",
	} {
		if s.sh(script); s.hashes("prod") != want {
			t.Errorf("the hashes change with %q", script)
		}
	}

	s.sh("mv Dockerfile dockerfile")
	if got := s.web(s.spec("prod")).Source.Build.Dockerfile; filepath.Base(got) != "dockerfile" {
		t.Errorf("it builds %s", got)
	}
}

func TestWhatGitHasNotFetched(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sh(`git init -q; mkdir theme; touch .gitmodules
		git update-index --add --cacheinfo 160000,1111111111111111111111111111111111111111,theme
		echo 'version https://git-lfs.github.com/spec/v1' | tee logo.png >fixture.txt
		git add logo.png fixture.txt; echo '*.png filter=lfs' >.gitattributes`)
	web := s.web(s.spec("prod"))
	built, buildErr := web.Source.Build.Inspect()
	mounted, mountErr := bindmounts.Inspect(web.Parts[0])
	for _, got := range []string{built.Lack(), strings.ReplaceAll(mounted.Lack(), filepath.Base(s.dir)+"/", "")} {
		if !strings.HasPrefix(got, "the empty submodule theme, and a pointer of Git LFS in place of logo.png: ") {
			t.Errorf("got %q, %v, %v", got, buildErr, mountErr)
		}
	}

	for _, keys := range []string{"volumes: ['./theme:/theme']", "volumes: ['./theme/css:/css']", "build: theme"} {
		s.sh(`echo "services: {web: {` + keys + `}}" >compose.prod.yaml`)
		_, err := Load(s.spec("prod"), nil, &Vault{})
		wantRefusal(t, err, "needs the empty submodule theme: run `git submodule update --init --recursive`")
	}
}

func TestCheckoutOfAnotherOwner(t *testing.T) {
	s := newShop(t)
	s.sh(`mkdir media; echo svg >media/logo.svg; git init -q; git add .
		echo "services: {web: {volumes: ['./media:/media']}}" >compose.prod.yaml`)
	t.Setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull) // a runner may trust all folders
	t.Setenv("GIT_CONFIG_SYSTEM", os.DevNull)

	_, err := Load(s.spec("prod"), nil, &Vault{})

	wantRefusal(t, err, "safe.directory")
	if strings.Contains(err.Error(), "may have written") {
		t.Errorf("it takes tracked files for data: %v", err)
	}
}

func TestGitIsAskedOncePerRepository(t *testing.T) {
	s, tools := newShop(t), t.TempDir()
	s.sh(`git init -q; git add .env; touch .gitmodules
		echo "services: {a: {build: ., volumes: ['./api:/api']}, b: {build: ., volumes: ['./:/app']}}" >compose.prod.yaml`)
	script := fmt.Sprintf("#!/bin/sh\necho \"$*\" >>%s/calls\nPATH='%s' exec git \"$@\"\n", tools, os.Getenv("PATH"))
	if err := program.Write(tools+"/git", script); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))

	s.hashes("prod")

	if repeated := program.Must(t, "sh", "-c", `sort "$0/calls" | uniq -d; test -s "$0/calls"`, tools); repeated != "" {
		t.Errorf("it repeats: %s", repeated)
	}
}

func TestWithheldFilesAreDecided(t *testing.T) {
	t.Parallel()
	const (
		build  = "build: ."
		mount  = "secrets: [key], volumes: ['./keys:/keys:ro'"
		ofVite = "leaves out web/.env.production, which may have secrets: if the app reads that file, name it in a COPY"
	)
	for name, tc := range map[string]struct{ keys, script, refusal string }{
		"variables that nothing names": {keys: build, refusal: ofVite},
		"a COPY names them":            {keys: build, script: "echo 'COPY web/.env.production /' >>Dockerfile"},
		".dockerignore names them":     {keys: build, script: "echo web/.env.production >.dockerignore"},
		"the build does not read them": {keys: build, script: "printf 'FROM scratch\\nCOPY keys /' >Dockerfile"},
		"Git tracks them":              {keys: build, script: "git add -f web/.env.production"},
		"a secret in a mount":          {keys: mount + "]", refusal: "add the mount ./keys/key:/keys/key:ro"},
		"it has its own mount":         {keys: mount + ", './keys/key:/keys/key:ro']"},
		"the mount excludes it": {
			keys: "secrets: [key], volumes: [{type: bind, source: ./keys, target: /keys, read_only: true, x-devctl: {exclude: [key]}}]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := shop{t, realPath(t.TempDir())}
			s.sh(`mkdir -p web/node_modules keys; git init -q; printf '.env*\nnode_modules' >.gitignore
				touch web/app.js keys/public; printf 'FROM scratch\nCOPY . .\n' >Dockerfile
				echo A=1 | tee web/.env.production web/.env.development web/node_modules/.env >keys/key
				echo "{services: {a: &app {image: web, ` + tc.keys + `}, b: *app}, secrets: {key: {file: keys/key}}}" >compose.yaml
				` + tc.script)
			spec := stacks.Running("prod", []string{filepath.Join(s.dir, "compose.yaml")})
			spec.Provider, spec.EnvFile = stacks.ProviderServers, ""

			_, err := Load(spec, nil, &Vault{})

			if tc.refusal == "" && err != nil {
				t.Fatal(err)
			}
			if tc.refusal != "" {
				wantRefusal(t, err, tc.refusal)
				if n := strings.Count(err.Error(), "leaves out"); n != 1 {
					t.Errorf("it has %d refusals, want one:\n%v", n, err)
				}
			}
		})
	}
}

func TestOneNoteNamesWithheldFiles(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sh(`echo 'services: {worker: {build: ., env_file: .env}}' >compose.prod.yaml`)

	notes, _ := Remarks(s.spec("prod"), nil)

	text := fmt.Sprint(notes)
	if strings.Count(text, ".env.development") != 1 || strings.Contains(text, ".env.prod") || strings.Contains(text, "secrets.env") {
		t.Errorf("want one note, without the files whose variables the services get: %s", text)
	}
}
