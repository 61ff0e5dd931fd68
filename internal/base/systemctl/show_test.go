package systemctl

import (
	"slices"
	"testing"
)

func TestParseShow(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		output string
		want   []Unit
	}{
		"two units": {
			"Id=a.service\nMainPID=12\n\nMainPID=0\nId=b.service\n",
			[]Unit{{ID: "a.service", MainPID: "12"}, {ID: "b.service", MainPID: "0"}},
		},
		"from a terminal": {
			"ActiveState=failed\r\nId=a.service\r\n\r\nId=b.service\r\nActiveState=active\r\n",
			[]Unit{{ID: "a.service", ActiveState: "failed"}, {ID: "b.service", ActiveState: "active"}},
		},
		"no unit": {"\n", nil},
	}
	for name, test := range tests {
		if got := ParseShow(test.output); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
