package configcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/components"
	"devctl/ignition"
	"devctl/images"
	"devctl/internal/api/secrettext"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
	"devctl/internal/base/redact"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/clouds"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/planner"
	"devctl/stacks"
	"devctl/units"
)

type renderOptions struct {
	role roleFlag
	node string
	dir  string
}

// rendered is one file that configures a machine.
type rendered struct {
	name string // relative path
	text string
}

func NewRenderCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "render",
		Short: "Print the Ignition configs, Butane configs and systemd units of nodes",
		Long: `Prints the files that nodes are created from. It only reads the spec, and needs no cluster, Docker or network.
Secrets are shown by name only.`,
		Example: `  devctl render butane --role main
  devctl render units --node data-1 --to rendered`,
	},
		newRenderKind(sess, "ignition", "Print Ignition configs",
			`Prints the Ignition config of a role. All its machines share this config, and it contains no secrets. With --node,
prints the config of one machine: the role's config, its secret files (by name only) and the machine's identity.`,
			`  devctl render ignition --role main | jq '.systemd.units[].name'
  devctl render ignition --node data-1 | ignition-validate -`, renderer.ignition),
		newRenderKind(sess, "butane", "Print Butane configs",
			`Prints the Butane config of a role, the readable form of its Ignition config, and then your snippets for it.
With --node, also prints the Butane config of the role's secret files (by name only).`,
			`  devctl render butane --role data
  devctl render butane --to rendered`, renderer.butane),
		newRenderKind(sess, "units", "Print the systemd units of nodes and the files of services",
			`Prints the systemd units that come with a machine, and the units and files that are deployed on it when all nodes
have joined. Secrets in files are placeholders, which the node's agent replaces.`,
			`  devctl render units --node data-1
  devctl render units --role worker --to rendered`, renderer.units),
	)
}

func newRenderKind(sess *session.Session, kind, short, long, example string, render func(renderer) ([]rendered, error)) *cobra.Command {
	var opts renderOptions
	cmd := &cobra.Command{
		Use:         kind,
		Short:       short,
		Long:        long,
		Example:     example,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			spec, err := sess.Spec()
			if err != nil {
				return err
			}
			if err := opts.complete(cmd, spec); err != nil {
				return err
			}
			set, err := sess.Images()
			if err != nil {
				return err
			}
			// No command for a secret runs, and the names of secrets say nothing about their values.
			vault := &compose.Vault{Offline: true, Hash: func(string) (string, error) { return api.HashOf(""), nil }}
			services, err := sess.Services().Render(cmd.Context(), spec, vault)
			if err != nil {
				return err
			}
			files, err := render(renderer{spec, services, set, sess.CloudOf(spec, set, nil).Boot(), opts})
			if err != nil {
				return fmt.Errorf("render %s of stack %q: %w", kind, spec.Stack, err)
			}
			mask := redact.Of(secrettext.Of(services...)...)
			for i := range files {
				files[i].name = mask.Text(files[i].name)
				files[i].text = mask.Text(files[i].text)
			}
			return writeRendered(sess, opts.dir, files)
		},
	}
	cmd.Flags().Var(&opts.role, "role", "only this role: main, worker or data")
	cmd.Flags().StringVar(&opts.node, "node", "", "only this node, for example data-1")
	cmd.Flags().StringVar(&opts.dir, "to", "", "write the files into this `FOLDER` instead of stdout")
	cmdutil.MustRegister(cmd, "role", cobra.FixedCompletions(roleNames(), cobra.ShellCompDirectiveNoFileComp))
	cmdutil.MustRegister(cmd, "node", completion.Nodes(sess))
	return cmd
}

// complete checks --node against the spec and sets its role.
func (o *renderOptions) complete(cmd *cobra.Command, spec *stacks.Spec) error {
	if o.node == "" {
		return nil
	}
	if err := ops.CheckNode(spec.Stack, o.node, ops.NodeNames(spec)); err != nil {
		return &cmdutil.UsageError{Command: cmd.CommandPath(), Err: err}
	}
	node, _ := lists.Find(spec.AllNodes(), func(id api.Identity) bool { return id.Name == o.node })
	if o.role != "" && api.Role(o.role) != node.Role {
		return cmdutil.Usagef(cmd, "--role does not take %q: %s is a %s node", o.role, o.node, node.Role)
	}
	o.role = roleFlag(node.Role)
	return nil
}

func (o *renderOptions) roles(spec *stacks.Spec) []api.Role {
	if o.role != "" {
		return []api.Role{api.Role(o.role)}
	}
	if spec.MainsWork() {
		return []api.Role{api.RoleMain}
	}
	return api.Roles()
}

func (o *renderOptions) identities(spec *stacks.Spec, more ...api.Identity) []api.Identity {
	return slices.DeleteFunc(append(spec.AllNodes(), more...), func(id api.Identity) bool {
		return o.node != "" && id.Name != o.node || o.role != "" && id.Role != api.Role(o.role)
	})
}

func placeholders(role api.Role) ignition.SecretFiles {
	s := ignition.SecretFiles{
		CACert:        "<certificate ca.crt>",
		BootstrapCert: fmt.Sprintf("<certificate bootstrap-%s.crt>", role),
		BootstrapKey:  fmt.Sprintf("<secret bootstrap-%s.key>", role),
	}
	if role == api.RoleMain {
		s.CAKey = "<secret ca.key>"
	}
	return s
}

// renderer renders what the options select.
type renderer struct {
	spec     *stacks.Spec
	services []api.Service
	set      *images.Set
	boot     components.Boot
	opts     renderOptions
}

// role renders the public and the secret config of a role.
func (r renderer) role(role api.Role) (public, secrets ignition.Rendered, err error) {
	if public, err = ignition.Role(r.spec.RoleConfig(role, r.set.Etcd(), r.boot)); err != nil {
		return public, secrets, err
	}
	secrets, err = ignition.Secrets(role, placeholders(role))
	return public, secrets, err
}

func (r renderer) ignition() ([]rendered, error) {
	var files []rendered
	for _, role := range r.opts.roles(r.spec) {
		public, secrets, err := r.role(role)
		if err != nil {
			return nil, err
		}
		if r.opts.node == "" {
			files = append(files, rendered{string(role) + ".ign", indentJSON(public.Ignition)})
			continue
		}
		machine, err := r.machine(public, secrets, r.opts.identities(r.spec)[0])
		if err != nil {
			return nil, err
		}
		files = append(files, rendered{r.opts.node + ".ign", indentJSON(machine)})
	}
	return files, nil
}

// machine renders the config of one node. On clouds it contains a placeholder for the location of the secrets, which is
// only known during an update.
func (r renderer) machine(public, secrets ignition.Rendered, node api.Identity) ([]byte, error) {
	if scheme, _, fetched := strings.Cut(r.boot.Registry, "://"); fetched {
		return ignition.CloudMachine(public.Ignition, ignition.Source{URL: scheme + "://secrets-of-" + string(node.Role)}, node)
	}
	etcd := ""
	if node.Role == api.RoleMain {
		etcd = ignition.EtcdNew
	}
	return ignition.Machine(public.Ignition, secrets.Ignition, node, etcd)
}

func (r renderer) butane() ([]rendered, error) {
	var files []rendered
	for _, role := range r.opts.roles(r.spec) {
		public, secrets, err := r.role(role)
		if err != nil {
			return nil, err
		}
		files = append(files, rendered{string(role) + ".bu", string(public.Butane)})
		for i, snippet := range r.spec.RoleConfig(role, r.set.Etcd(), r.boot).Snippets {
			name := fmt.Sprintf("%s-%d-%s", role, i+1, filepath.Base(snippet.Name))
			files = append(files, rendered{name, string(snippet.Butane)})
		}
		if r.opts.node != "" {
			files = append(files, rendered{string(role) + "-secrets.bu", string(secrets.Butane)})
		}
	}
	return files, nil
}

func (r renderer) units() ([]rendered, error) {
	var files []rendered
	assigned := Assignments(r.spec, r.set.Deployed(), r.services...)
	for _, id := range r.opts.identities(r.spec, anyWorker(r.spec)...) {
		for _, unit := range units.Node(id.Role, units.NodeArgs{Platform: r.boot.Platform, EtcdImage: r.set.Etcd(), Images: r.boot.Images, Works: id.Works}) {
			files = append(files, rendered{filepath.Join(id.Name, unit.Name), unit.Text})
		}
		for _, a := range assigned {
			if a.Node != id.Name {
				continue
			}
			files = append(files, rendered{filepath.Join(id.Name, a.Unit), a.Text})
			for _, f := range a.Files {
				files = append(files, rendered{filepath.Join(id.Name, f.Path), f.Content})
			}
		}
	}
	return files, nil
}

// anyWorker returns a node that stands for the workers of a cloud, which choose their own names.
func anyWorker(spec *stacks.Spec) []api.Identity {
	if clouds.Driver(spec.Provider).FixedWorkers {
		return nil
	}
	return []api.Identity{{Stack: spec.Stack, Name: string(api.RoleWorker), Role: api.RoleWorker, Address: "<address>"}}
}

// Assignments returns what the controller assigns to the nodes of a new stack when all of them are up.
func Assignments(spec *stacks.Spec, refs api.ServiceImages, services ...api.Service) []api.Assignment {
	deployment := spec.Deployment(refs, nil)
	spec.AddServices(&deployment, services)
	deployment.Nodes = append(deployment.Nodes, anyWorker(spec)...)
	deployment.Endpoint.Address = cmp.Or(deployment.Endpoint.Address, "<endpoint>")
	ops := planner.Assignments(api.Target{Deployment: deployment}, nil)
	return lists.Map(ops, func(op planner.Operation) api.Assignment { return op.Assignment })
}

func indentJSON(data []byte) string {
	var v any
	if json.Unmarshal(data, &v) != nil {
		return string(data)
	}
	pretty, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return string(data)
	}
	return string(pretty) + "\n"
}

// writeRendered writes files to a folder. Without a folder it writes them to stdout, with headers if there are several.
func writeRendered(sess *session.Session, dir string, files []rendered) error {
	if dir == "" {
		return printRendered(sess.Streams.Out, files)
	}
	for _, f := range files {
		path := filepath.Join(dir, f.name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return fmt.Errorf("create the folder of %s: %w", path, err)
		}
		if err := atomicfile.Write(path, []byte(f.text), 0o644); err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
	}
	fmt.Fprintf(sess.Streams.Err, "%s written to %s\n", ops.Count(len(files), "file", "files"), dir)
	return nil
}

func printRendered(w io.Writer, files []rendered) error {
	for i, f := range files {
		header := ""
		if len(files) > 1 {
			header = fmt.Sprintf("==> %s <==\n", f.name)
			if i > 0 {
				header = "\n" + header
			}
		}
		if _, err := io.WriteString(w, header+strings.TrimRight(f.text, "\n")+"\n"); err != nil {
			return err
		}
	}
	return nil
}

// roleFlag is a role given on the command line, or "".
type roleFlag string

func (r *roleFlag) String() string { return string(*r) }
func (r *roleFlag) Type() string   { return "role" }

func (r *roleFlag) Set(name string) error {
	if !slices.Contains(roleNames(), name) {
		return fmt.Errorf("use %s%s", strings.Join(roleNames(), ", "), suggest.Hint(name, roleNames()))
	}
	*r = roleFlag(name)
	return nil
}

func roleNames() []string {
	return lists.Map(api.Roles(), func(role api.Role) string { return string(role) })
}
