// Package syncthing configures, runs and asks one Syncthing that shares one folder with fixed peers.
package syncthing

import (
	"encoding/xml"
	"net/netip"
	"strings"
	"text/template"
)

// Config is all that differs between two Syncthings.
type Config struct {
	// Root is the shared folder. Syncthing stops while Marker, a folder in it, is missing.
	Root, Marker string
	Home         string // has its key and its index
	Socket       string // of its API
	Listen       netip.AddrPort
	Peers        []Peer
}

// Peer is another Syncthing.
type Peer struct {
	Name    string         `json:"name"`
	Device  string         `json:"device"`
	Address netip.AddrPort `json:"address"`
}

// folderID is the same for all, because each folder has its own devices.
const folderID = "files"

// configText turns off everything that contacts other machines than the peers. Syncthing adds its own device.
var configText = template.Must(template.New("").Funcs(template.FuncMap{"xml": escaped}).Parse(`<configuration version="37">
  <folder id="` + folderID + `" path="{{xml .Root}}" type="sendreceive" rescanIntervalS="300" fsWatcherEnabled="true" fsWatcherDelayS="0.2" autoNormalize="false">
    {{- range .Peers}}
    <device id="{{xml .Device}}"></device>
    {{- end}}
    <markerName>{{xml .Marker}}</markerName>
    <syncOwnership>true</syncOwnership>
    <caseSensitiveFS>true</caseSensitiveFS>
    <maxConflicts>-1</maxConflicts>
    <minDiskFree unit="MB">256</minDiskFree>
    <scanProgressIntervalS>-1</scanProgressIntervalS>
    <pullerPauseS>5</pullerPauseS>
  </folder>
  {{- range .Peers}}
  <device id="{{xml .Device}}" name="{{xml .Name}}">
    <address>tcp://{{.Address}}</address>
  </device>
  {{- end}}
  <gui enabled="true" tls="false">
    <address>{{xml .Socket}}</address>
    <unixSocketPermissions>0600</unixSocketPermissions>
  </gui>
  <options>
    <listenAddress>tcp://{{.Listen}}</listenAddress>
    <globalAnnounceEnabled>false</globalAnnounceEnabled>
    <localAnnounceEnabled>false</localAnnounceEnabled>
    <announceLANAddresses>false</announceLANAddresses>
    <relaysEnabled>false</relaysEnabled>
    <natEnabled>false</natEnabled>
    <stunKeepaliveStartS>0</stunKeepaliveStartS>
    <urAccepted>-1</urAccepted>
    <crashReportingEnabled>false</crashReportingEnabled>
    <autoUpgradeIntervalH>0</autoUpgradeIntervalH>
    <!-- Syncthing would also delete the files of users whose names look temporary. -->
    <keepTemporariesH>2000000</keepTemporariesH>
    <startBrowser>false</startBrowser>
    <setLowPriority>false</setLowPriority>
    <reconnectionIntervalS>5</reconnectionIntervalS>
    <progressUpdateIntervalS>-1</progressUpdateIntervalS>
  </options>
</configuration>
`))

// text returns the content of config.xml.
func (c Config) text() string {
	var b strings.Builder
	_ = configText.Execute(&b, c) // a test renders each field
	return b.String()
}

func escaped(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // the builder cannot fail
	return b.String()
}
