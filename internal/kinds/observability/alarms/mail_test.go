package alarms

import (
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/size"
)

// relay is as strict as a public mail server: it needs the sender's domain in the greeting, STARTTLS and a login.
func (in *inbox) relay(conn net.Conn, config *tls.Config, login string) {
	defer conn.Close()
	c := textproto.NewConn(conn)
	exchange := func(say, want string) bool {
		_ = c.PrintfLine("%s", say)
		line, _ := c.ReadLine()
		return strings.HasPrefix(line, want)
	}
	if !exchange("220 ready", "EHLO example.test") || !exchange("250-relay\r\n250 STARTTLS", "STARTTLS") {
		return
	}
	_ = c.PrintfLine("220 continue")
	c = textproto.NewConn(tls.Server(conn, config))
	_, _ = c.ReadLine() // the second greeting
	for _, step := range [][2]string{
		{"250-relay\r\n250 AUTH PLAIN", "AUTH PLAIN " + base64.StdEncoding.EncodeToString([]byte(login))},
		{"235 ok", "MAIL FROM"}, {"250 ok", "RCPT TO"}, {"250 ok", "DATA"},
	} {
		if !exchange(step[0], step[1]) {
			return
		}
	}
	_ = c.PrintfLine("354 continue")
	in.add("/mail", c.DotReader())
	exchange("250 ok", "QUIT")
}

func TestMailWithTLS(t *testing.T) {
	size.Long(t, "it starts Alertmanager")
	ca, err := pki.NewAuthority("mail", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	own, err := ca.Issue(pki.Profile{CommonName: "relay", Addresses: []string{"127.0.0.1"}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair([]byte(own.Cert), []byte(own.Key))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", write(t, t.TempDir(), "ca.pem", ca.Cert))
	in, mail := &inbox{}, listen(t)
	go func() {
		for conn, err := mail.Accept(); err == nil; conn, err = mail.Accept() {
			in.relay(conn, &tls.Config{Certificates: []tls.Certificate{pair}}, "\x00devctl\x00"+mailPassword)
		}
	}()

	d := allReceivers(mail.Addr().String())
	set(d, SettingMailTLS, true)
	set(d, SettingMailUser, "devctl")
	web := httptest.NewServer(in)
	t.Cleanup(web.Close)
	m, _ := startManagers(t, 1, configFile(t, d, web.URL))
	a := alert{Labels: api.Labels{labelName: "First"}, StartsAt: time.Now(), EndsAt: time.Now().Add(time.Hour)}
	poll.Until(t, "the alarm is accepted", func() error { return m.raise(t.Context(), a) })
	in.await(t, "/mail", "Subject: team: First is firing", 1)
}
