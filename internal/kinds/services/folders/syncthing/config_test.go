package syncthing

import (
	"encoding/xml"
	"net/netip"
	"testing"
)

func TestConfigOnlyNamesItsPeers(t *testing.T) {
	t.Parallel()
	c := Config{Root: `/a"<b>`, Listen: netip.MustParseAddrPort("127.0.0.1:1"), Peers: []Peer{{"worker-2", "B", netip.MustParseAddrPort("127.0.0.2:1")}}}
	var got struct {
		Folder struct {
			Path string `xml:"path,attr"`
		} `xml:"folder"`
		Address string `xml:"device>address"`
		Options struct {
			All []struct {
				XMLName xml.Name
				Value   string `xml:",chardata"`
			} `xml:",any"`
		} `xml:"options"`
	}
	if err := xml.Unmarshal([]byte(c.text()), &got); err != nil || got.Folder.Path != c.Root || got.Address != "tcp://127.0.0.2:1" {
		t.Fatalf("got %+v, %v", got, err)
	}
	options := map[string]string{}
	for _, o := range got.Options.All {
		options[o.XMLName.Local] = o.Value
	}
	for name, want := range map[string]string{
		"listenAddress": "tcp://127.0.0.1:1", "globalAnnounceEnabled": "false", "localAnnounceEnabled": "false", "relaysEnabled": "false", "natEnabled": "false",
		"stunKeepaliveStartS": "0", "urAccepted": "-1", "crashReportingEnabled": "false", "autoUpgradeIntervalH": "0",
	} {
		if options[name] != want {
			t.Errorf("%s is %q, want %q", name, options[name], want)
		}
	}
}
