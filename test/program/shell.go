package program

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const shellTools = "sh cat cp date df env false grep id ls mkdir printenv readlink rm seq sleep stat stty tail " +
	"test touch true tty wc"

// importPrograms creates the image $0, unless it exists. It copies programs and their libraries to the folder $1.
const importPrograms = `[ -z "$(docker images --quiet "$0")" ] || exit 0
umask 022; cd "$1"; shift
mkdir bin etc srv; mkdir -m 1777 tmp
printf 'root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n' >etc/passwd
printf 'root:x:0:\nmail:x:8:\nnogroup:x:65534:\n' >etc/group
for folder in /usr/lib/postgresql/*/bin; do PATH=$folder:$PATH; done # the usual psql is a Perl script
for name; do cp "$(type -P "$name")" bin/; done
cp --parents $(ldd bin/* | grep -oP '\s\K/\S+' | sort -u) .
tar --create --owner=0 --group=0 * | docker import --change 'ENV PATH=/bin' - "$0"`

// Shell returns an image with this machine's shell, its basic tools, and more of its programs. A node loads it in a
// moment, while Debian takes 20 seconds.
func Shell(t testing.TB, more ...string) string {
	t.Helper()
	programs := append(strings.Fields(shellTools), more...)
	hash := sha256.Sum256(fmt.Append(nil, importPrograms, programs))
	image := fmt.Sprintf("localhost/devctl-test/shell:%x", hash[:6])
	lock := filepath.Join(os.TempDir(), "devctl-test-shell.lock")
	command := []string{lock, "bash", "-euo", "pipefail", "-c", importPrograms, image, t.TempDir()}
	Must(t, "flock", append(command, programs...)...)
	return image
}
