package compose

import (
	"os"
	"regexp"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/stacks"
)

var volumeKeys = []rule{
	obey("volumes.[].read_only volumes.[].source volumes.[].target volumes.[].type volumes.[].volume volumes.[].bind.create_host_path /volumes.*", ""),
	obey("tmpfs", ""),
	obey("configs.[].gid configs.[].mode configs.[].source configs.[].target configs.[].uid", ""),
	obey("/configs.*.content /configs.*.environment /configs.*.file /configs.*.name", ""),
	obey("secrets.[].gid secrets.[].mode secrets.[].source secrets.[].target secrets.[].uid", ""),
	obey("/secrets.*.environment /secrets.*.external /secrets.*.file /secrets.*.name", ""),
	refuse("volumes.[].bind.selinux", "remove it", "z", "Z"),
	refuse("/volumes.*.driver", "remove it", "local"),
	refuse("/volumes.*.external", "remove it", "false"),
}

var tmpfsOptions = regexp.MustCompile(`^(?:size=.+|mode=.+|r[ow]|(?:no)?(?:exec|suid|dev)|)$`)

// volumes translates what a service mounts.
func (l *reader) volumes(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name
	for _, v := range s.Volumes {
		switch info, err := os.Stat(v.Source); {
		case v.Type == types.VolumeTypeBind && v.ReadOnly && err != nil:
			l.report(path+".volumes", "has a file that cannot be read: %s", err)
		case v.Type == types.VolumeTypeBind && v.ReadOnly && info.Mode().IsRegular():
			l.mountedFile(out, path+".volumes", v, info.Mode())
			continue
		case v.Type == types.VolumeTypeTmpfs:
			l.report(path+".volumes", "has a tmpfs: write tmpfs: [%s] instead", v.Target)
		case v.Type != types.VolumeTypeVolume:
			l.report(path+".volumes", "has a %s of %s, must be a named volume, or a read-only file (FILE:%s:ro): copy other files into the image", v.Type, v.Source, v.Target)
		case v.Source == "":
			l.report(path+".volumes", "has a volume without a name at %s: write NAME:%s, and the name under volumes at the top level", v.Target, v.Target)
		case !strings.HasPrefix(v.Target, "/") || strings.Contains(v.Target, ":"):
			l.report(path+".volumes", "has the target %s, must be an absolute path", v.Target)
		}
		out.Volumes = append(out.Volumes, api.Volume{Name: v.Source, Target: v.Target, ReadOnly: v.ReadOnly})
	}
	for _, mount := range s.Tmpfs {
		_, options, _ := strings.Cut(mount, ":")
		for option := range strings.SplitSeq(options, ",") {
			if !tmpfsOptions.MatchString(option) {
				l.report(path+".tmpfs", "has the option %s, which podman does not support: remove it; with mode=1777, every user can write there", option)
			}
		}
	}
}

// checkVolumes reports ways to run a service that its volumes do not allow.
func (l *reader) checkVolumes(path string, out Service) {
	if out.StartFirst && len(out.Volumes) > 0 {
		l.report(path+".deploy.update_config.order", "is start-first, must be stop-first for a service with volumes: two versions would write to them")
	}
	if out.Global && len(out.Volumes) > 0 {
		l.report(path+".deploy.mode", "is global, must be replicated for a service with volumes: a volume belongs to one worker")
	}
}

// refuseVolumes reports the volumes of services, for a cloud stack without disks.
func (l *reader) refuseVolumes(all []Service, spec *stacks.Spec) {
	if spec.Provider == stacks.ProviderLocal || spec.Nodes.Data.Disk > 0 {
		return
	}
	for _, s := range all {
		path := "services." + s.Name
		for _, v := range s.Volumes {
			l.report(path+".volumes", "has the volume %s, but the stack has no disks for volumes: set devctl:nodes.data.disk in the spec, "+
				"for example to 20GiB, and run `devctl up`", v.Name)
		}
	}
}
