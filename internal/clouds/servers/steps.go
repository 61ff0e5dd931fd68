package servers

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"time"

	"github.com/klauspost/compress/gzip"

	"devctl/api"
	"devctl/ignition"
	"devctl/internal/base/backoff"
	"devctl/internal/clouds/servers/install"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/image/bundlestore"
	"devctl/units"
)

// step changes one server. It can be repeated.
type step func(context.Context, Server) error

// attempts is how often a step starts if its connection breaks.
const attempts = 4

func (do step) on(ctx context.Context, s Server) error {
	retry := backoff.Backoff{Min: time.Second, Max: 10 * time.Second}
	for attempt := 1; ; attempt++ {
		err := do(ctx, s)
		if err == nil {
			return nil
		}
		if !errors.Is(err, shell.ErrUnreachable) || attempt == attempts || retry.Wait(ctx) != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
}

// lock waits for a script whose connection broke, and which still runs.
const lock = "exec 9</usr/local/bin; flock --verbose --wait 900 9 >/dev/null\n"

//go:embed packages.sh
var packagesScript string

func (u *update) installPackages(ctx context.Context, s Server) error {
	u.log(s.Name + ": installing Debian's packages")
	if _, err := s.Host().Script(ctx, nil, lock+packagesScript); err != nil {
		return fmt.Errorf("install packages with apt: %w", err)
	}
	return nil
}

const claimScript = lock + `file=` + install.OwnerFile + `
if [ ! -e $file ]; then mkdir -p ${file%/*}; echo "$1" >$file.new; sync $file.new; mv $file.new $file; fi
[ "$(cat $file)" = "$1" ] || { echo "another node has been installed there since the preview" >&2; exit 1; }`

// claim marks a machine as this server, unless it is another one.
func claim(ctx context.Context, stackID string, s Server) error {
	owner := fmt.Sprintf("STACK=%s\nSTACK_ID=%s\nNODE=%s\nMACHINE=%s", s.Stack, stackID, s.Name, s.Machine)
	_, err := s.Host().Script(ctx, nil, claimScript, owner)
	return err
}

// unfinished is the hash of a part while it changes.
const unfinished = "unfinished"

// track changes a part of a server, and records that there.
func track(ctx context.Context, s Server, part, hash string, change func() error) error {
	if err := change(); err != nil {
		return err
	}
	return note(ctx, s, part, hash)
}

func note(ctx context.Context, s Server, part, hash string) error {
	_, err := s.Host().Script(ctx, nil, `cd "$1"; echo "$2=$3" >new; sync new; mv new "applied-$2"`, install.Dir, part, hash)
	return err
}

// The script takes no lock, because after a broken connection it may wait for its input for hours.
const uploadScript = `rm -f "$1.new"; gzip -d >"$1.new"; echo "$2  $1.new" | sha256sum --check --quiet >&2
chmod 755 "$1.new"; sync "$1.new"; mv "$1.new" "$1"`

// uploadDaemon replaces devctld if it differs. Running processes keep the old one.
func (u *update) uploadDaemon(ctx context.Context, s Server) error {
	sum := fmt.Sprintf("%x", u.Daemon.SHA256())
	has, err := s.Host().Script(ctx, nil, `sha256sum "$1" 2>/dev/null | cut -c 1-64`, api.Daemon)
	if err != nil || has == sum {
		return err
	}
	if _, err := s.Host().Script(ctx, bytes.NewReader(u.packedDaemon()), uploadScript, api.Daemon, sum); err != nil {
		return fmt.Errorf("upload devctld: %w", err)
	}
	return nil
}

func compress(data []byte) []byte {
	var packed bytes.Buffer
	packer, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed) // neither the level nor a buffer can fail
	_, _ = packer.Write(data)
	_ = packer.Close()
	return packed.Bytes()
}

const installScript = "config=$(cat)\n" + lock + `printf %s "$config" | ` + api.Daemon + ` install "$1"`

// apply installs the Ignition config of a layer. It does not wait for new units to start.
func apply(ctx context.Context, s Server, layer string, config []byte) error {
	_, err := s.Host().Script(ctx, bytes.NewReader(config), installScript, layer)
	return err
}

func installNode(ctx context.Context, g Group, s Server, formed bool) error {
	etcd := ignition.EtcdNew
	if formed {
		etcd = ignition.EtcdJoin
	}
	config, err := ignition.Machine([]byte(g.Config), []byte(g.Secrets), s.Identity, etcd)
	if err != nil {
		return err
	}
	return apply(ctx, s, install.Node, config)
}

//go:embed await.sh
var awaitScript string

// patience is how many seconds a node may start without any progress.
const patience = "300"

func awaitUnits(ctx context.Context, s Server) error {
	_, err := s.Host().Script(ctx, nil, awaitScript, patience, "/var/lib/containers/storage",
		units.EtcdName, units.EtcdGateName, units.ControllerName, units.AgentName)
	return err
}

// A check that has failed waits longer and longer for its next attempt, so the script starts one.
const awaitSnippetsScript = `[ -e "` + units.SnippetUnitsFile + `" ] || exit 0
since=$(date +%s)
systemctl --quiet is-active "$1" || systemctl restart "$1" 2>/dev/null || {
	journalctl --sync
	journalctl --quiet --since="@$since" --output=cat --identifier="${1%.service}" |
		awk 'NF && !seen[$0]++' | tail -n 15 >&2
	exit 1
}`

// awaitSnippets waits until the units of the Butane snippets have started and stayed up.
func awaitSnippets(ctx context.Context, s Server) error {
	if _, err := s.Host().Script(ctx, nil, awaitSnippetsScript, units.SnippetsName); err != nil {
		return fmt.Errorf("start the units of the Butane snippets: %w", err)
	}
	return nil
}

const awaitImagesScript = `end=$(($(date +%s) + 3600))
until [ -e "$1" ]; do
	[ "$(date +%s)" -le $end ] || { echo "it has not copied the images of your services in an hour" >&2; exit 1; }
	sleep 0.5
done
cat "$1"`

// awaitImages waits until a new server has copied the images of services. It only warns of those that it could not get,
// because the next deployment may be their repair.
func (u *update) awaitImages(ctx context.Context, s Server) error {
	u.log(s.Name + ": copying the images of your services")
	failures, err := s.Host().Script(ctx, nil, awaitImagesScript, bundlestore.Dir(api.DepotDir).ResultFile())
	if err == nil && failures != "" {
		u.Warn("%s still lacks images, and tries again: %s.", s.Name, failures)
	}
	return err
}
