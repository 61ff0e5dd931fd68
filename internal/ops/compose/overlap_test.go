package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestStartFirstWithVolumes(t *testing.T) {
	t.Parallel()
	const key = "team.yaml:4:30: services.web.deploy.update_config.order: is start-first, "
	for mount, c := range map[string]struct{ note, refusal string }{
		"data:/files":         {note: key + "so two versions write to the volume data during a release"},
		"./uploads:/files":    {note: key + "so two versions write to the volume project.uploads"},
		"data:/files:ro":      {},
		"./site:/site:ro":     {},
		"./site:/site":        {refusal: "would replace those of the running one. Or add :ro wherever /site is mounted"},
		"data:/var/lib/mysql": {refusal: key + "must be stop-first: a database keeps its files in /var/lib/mysql"},
	} {
		const file = `services:
  web:
    image: a
    deploy: {update_config: {order: start-first}}
    volumes: [%q]
volumes: {data: {}}
`
		spec := team(files(t, map[string]string{"team.yaml": fmt.Sprintf(file, mount), "site/index.html": "hello"}))
		all, err := Load(spec, nil, &Vault{})
		if c.refusal != "" {
			if !strings.Contains(fmt.Sprint(err), c.refusal) {
				t.Errorf("%s: got %v, want %s", mount, err, c.refusal)
			}
			continue
		}
		if err != nil || !all[0].StartFirst {
			t.Fatalf("%s does not start first: %v", mount, err)
		}
		notes := fmt.Sprint(onlyNotes(spec, nil))
		if !strings.Contains(notes, c.note) || c.note == "" && strings.Contains(notes, "start-first") {
			t.Errorf("%s: the notes are %s, want %q", mount, notes, c.note)
		}
	}
}
