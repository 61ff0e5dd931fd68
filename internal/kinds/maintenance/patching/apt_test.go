package patching

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"devctl/internal/base/child"
	"devctl/internal/kinds/kind"
	"devctl/test/program"
	"devctl/test/size"
)

// inDebian is set where the test may change the system.
const inDebian = "DEVCTL_TEST_IN_DEBIAN"

// cloudImage updates daily and reboots by itself. Without systemd, a file shows that it has tried to.
const cloudImage = `
RUN apt-get update && apt-get install --yes --no-install-recommends unattended-upgrades \
 && rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/* && mkdir -p /run/devctl /var/lib/devctl \
 && echo 'APT::Periodic { Enable 1; Update-Package-Lists always; Unattended-Upgrade always; };' >/etc/apt/apt.conf.d/99own \
 && echo 'Unattended-Upgrade::Automatic-Reboot true; Acquire::Retries 0;' >>/etc/apt/apt.conf.d/99own \
 && printf '#!/bin/sh\ntouch /run/rebooted\n' >/sbin/shutdown && chmod 755 /sbin/shutdown
`

// publish puts version $1 of the package $0 into a security archive with that name. Version 1 is installed at once.
const publish = `mkdir -p /srv/$0/tree/DEBIAN; cd /srv/$0
printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: test\nDescription: a patch\n' $0 $1 >tree/DEBIAN/control
printf '#!/bin/sh\n[ -z "$2" ] || touch /run/reboot-required\n' >tree/DEBIAN/postinst
chmod 755 tree/DEBIAN/postinst
dpkg-deb --build tree patch.deb
[ $1 != 1 ] || dpkg --install patch.deb
describe() { echo "$(sha256sum <$1 | cut -c -64) $(stat -c %s $1) $1"; }
{ cat tree/DEBIAN/control; describe patch.deb | awk '{print "SHA256: " $1 "\nSize: " $2 "\nFilename: ./" $3}'; } >Packages
. /etc/os-release
printf 'Origin: Debian\nLabel: Debian-Security\nSuite: %s\nCodename: %s\nDate: %s\nSHA256:\n %s\n' \
	$VERSION_CODENAME-security $VERSION_CODENAME-security "$(date -Ru)" "$(describe Packages)" >Release`

func TestWithRealApt(t *testing.T) {
	size.Long(t, "it runs apt in containers")
	t.Parallel()
	if os.Getenv(inDebian) != "" {
		updateCloudImage(t)
		return
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, suite := range []string{"bookworm", "trixie"} {
		t.Run(suite, func(t *testing.T) {
			image := "localhost/devctl-test/unattended-upgrades:" + suite
			_, err := program.Feed("FROM "+program.Debian(t, suite)+cloudImage,
				"docker", "build", "--network=host", "--build-arg=http_proxy", "--tag="+image, "-")
			if err != nil {
				t.Fatal(err)
			}
			program.Must(t, "docker", "run", "--rm", "--network=none", "--env="+inDebian+"=1", "--volume="+self+":/test:ro",
				image, "sh", "-c", "/test -test.run=TestWithRealApt >&2")
		})
	}
}

// debian is the container in which the test runs.
type debian struct{ *testing.T }

func (d debian) sh(script string, args ...string) string {
	d.Helper()
	return program.Must(d, "sh", append([]string{"-ec", script}, args...)...)
}

// run runs a command of devctld.
func (d debian) run(command func(context.Context, kind.Call) error, args ...string) {
	d.Helper()
	call := kind.Call{Args: args, Log: slog.New(slog.NewTextHandler(d.Output(), nil)), Output: child.Transcript}
	if err := command(d.Context(), call); err != nil {
		d.Fatal(err)
	}
}

func (d debian) wantPatch(when, want string) {
	d.Helper()
	got := d.sh(`dpkg-query --show --showformat='${Version}' patch; [ ! -e /run/rebooted ] || echo ' rebooted'`)
	if got != want {
		d.Errorf("%s, the server has %q, want %q", when, got, want)
	}
}

func updateCloudImage(t *testing.T) {
	const dailyJob = "/usr/lib/apt/apt.systemd.daily"
	d := debian{t}
	vendor := httptest.NewServer(http.FileServer(http.Dir("/srv/vendor")))
	defer vendor.Close()
	for _, version := range []string{"1", "2"} {
		d.sh(publish, "patch", version)
		d.sh(publish, "vendor", version)
	}
	withPassword := strings.Replace(vendor.URL, "//", "//user:secret@", 1)
	d.sh(`printf 'deb [trusted=yes] %s ./\n' file:/srv/patch "$0" >/etc/apt/sources.list`, withPassword)

	d.run(thisServer.setSchedule, byWindow)
	d.sh(dailyJob)
	d.wantPatch("after apt's daily job with a window", "1")
	d.run(thisServer.checkUpdates)
	if got := thisServer.must(t); got.Schedule != byWindow || got.FailedSources != "" {
		t.Errorf("with a window: got %+v", got)
	}

	// The lists still name the vendor's update. Without a window, only the run's own settings prevent a reboot.
	vendor.Close()
	d.sh(`mkdir /srv/plain; touch /srv/plain/Packages # it works, although it lacks all optional files
		printf 'deb %s\n' 'file:/srv/gone backports main' '[trusted=yes] file:/srv/plain ./' >>/etc/apt/sources.list`)
	d.run(thisServer.setSchedule, byServer)
	begun := time.Now()
	d.run(thisServer.installUpdates, "m")
	d.wantPatch("after an installation with dead sources", "2")
	dead := "file:/srv/gone backports; " + vendor.URL
	got := thisServer.must(t)
	if got.Installed != "m" || got.Failure != "" || got.FailedSources != dead || got.RebootDue.IsZero() || got.Checked.Before(begun) {
		t.Errorf("with dead sources: got %+v", got)
	}
	d.run(thisServer.checkUpdates)
	if got := thisServer.must(t).FailedSources; got != dead {
		t.Errorf("the daily check finds the dead sources %q, want %q", got, dead)
	}

	d.sh(publish, "patch", "3")
	d.sh(`echo 'deb [trusted=yes] file:/srv/patch ./' >/etc/apt/sources.list; ` + dailyJob)
	d.wantPatch("after apt's daily job without a window", "3 rebooted")
	d.run(thisServer.checkUpdates)
	if got := thisServer.must(t); got.Schedule != byServer || got.FailedSources != "" {
		t.Errorf("without a window: got %+v", got)
	}
}
