package clouds

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/engine"
	"devctl/test/clouds/example"
	"devctl/test/program"
	"devctl/test/size"
)

// TestGuideWithKMS runs the commands of the guide for Pulumi's CLI, on a state that devctl has encrypted with KMS.
func TestGuideWithKMS(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	t.Parallel()
	key, env := awstest.KMS(t)
	bin, dir := filepath.Dir(program.Built(t, "pulumi")), t.TempDir()
	o := engine.Options{
		Project: "test", Stack: "aws", Home: t.TempDir(), BinDir: bin, Backend: "file://" + t.TempDir(),
		SecretsProvider: key, Env: env,
		Program: func(ctx *pulumi.Context) error {
			ctx.Export("password", pulumi.ToSecret("secret"))
			return nil
		},
	}
	opened, err := engine.Open(t.Context(), o)
	check(t, err)
	_, err = opened.Up(t.Context(), nil)
	check(t, err)

	spec, specFile := shipped(t, "aws").spec, filepath.Join(dir, "stacks", "Pulumi.aws.yaml")
	check(t, os.Mkdir(filepath.Dir(specFile), 0o755))
	check(t, os.WriteFile(specFile, []byte(spec), 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "Pulumi.yaml"), []byte("name: test\nruntime: go\nstackConfigDir: stacks\n"), 0o600))
	guide, err := os.ReadFile("../../docs/guides/pulumi.md")
	check(t, err)
	script := regexp.MustCompile("export PULUMI_FALLBACK[^`]+").FindString(string(guide))
	script = strings.Replace(script, "pulumi preview", "pulumi preview --client "+example.ServeLanguage(t, nil, "true"), 1)
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "TMPDIR="+t.TempDir(), "PULUMI_HOME="+t.TempDir(),
		"PULUMI_BACKEND_URL="+o.Backend, "PULUMI_SKIP_UPDATE_CHECK=true", "PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION=true")
	cmd.Env = append(cmd.Env, env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if now, err := os.ReadFile(specFile); err != nil || string(now) != spec {
		t.Errorf("Pulumi has changed the spec: %v\n%s", err, now)
	}
}
