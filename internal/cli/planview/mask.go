package planview

import (
	"encoding/base64"
	"net/url"
	"strings"

	"devctl/api"
	"devctl/ignition/diff"
	"devctl/internal/clouds"
)

// window is the shortest piece of a secret that is masked.
const window = 8

// shortest is the shortest secret that is masked. Shorter ones could occur in any text by chance.
const shortest = 4

// masker removes secrets from texts. It finds whole secrets and pieces of at least window characters, also in base64
// and in URLs.
type masker struct {
	pieces map[string]bool // of length window
	short  []string        // secrets of at most that length
}

// secretParts leaves out the public values that a cloud stores together with secrets.
func secretParts(provider string, secrets []string) (parts []string) {
	split := clouds.Driver(provider).SecretParts
	if split == nil {
		return secrets
	}
	for _, s := range secrets {
		parts = append(parts, split(s)...)
	}
	return parts
}

func newMasker(secrets []string) masker {
	m := masker{pieces: map[string]bool{}}
	for _, s := range secrets {
		config, err := diff.Parse(s, nil)
		if err != nil {
			m.secret(s)
			continue
		}
		// In a configuration, the contents of files and attributes such as headers and URL queries are secret. The
		// paths of URLs are not, because units contain them too. The identities and the addresses of the main nodes are
		// public.
		for _, part := range config.Parts {
			if part.Name != api.NodeEnvFile && part.Name != api.ClusterEnvFile {
				m.secret(part.Text)
			}
			for _, attribute := range part.Attributes {
				if attribute.Secret {
					m.secret(attribute.Value)
				}
			}
		}
	}
	return m
}

// secret adds a secret. It skips certificates, which may be in the same text as their keys.
func (m *masker) secret(s string) {
	public := false
	for _, line := range strings.Split(s, "\n") {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "-----") { // the header and footer lines of PEM are not secret
			public = line == "-----BEGIN CERTIFICATE-----"
			continue
		}
		if public {
			continue
		}
		for _, form := range []string{line, url.PathEscape(line), url.QueryEscape(line)} {
			m.add(form)
		}
		if len(line) >= window {
			// The base64 form of a text depends on its position in a group of three bytes. Only complete groups are
			// sure to belong to the secret.
			for shift := range 3 {
				encoded := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("\x00", shift) + line))
				m.add(encoded[min(len(encoded), (shift*8+5)/6) : len(encoded)/4*4-4])
			}
		}
	}
}

func (m *masker) add(form string) {
	if len(form) < shortest {
		return
	}
	if len(form) < window {
		m.short = append(m.short, form)
		return
	}
	for i := 0; i+window <= len(form); i++ {
		m.pieces[form[i:i+window]] = true
	}
}

// text returns the text with "[secret]" instead of each secret.
func (m masker) text(text string) string {
	var b strings.Builder
	kept := 0 // the text is written up to here
	for i := 0; i+window <= len(text); {
		if !m.pieces[text[i:i+window]] {
			i++
			continue
		}
		end := i + window
		for end < len(text) && m.pieces[text[end+1-window:end+1]] {
			end++
		}
		b.WriteString(text[kept:i])
		b.WriteString(secret)
		kept, i = end, end
	}
	b.WriteString(text[kept:])
	text = b.String()
	for _, s := range m.short {
		text = strings.ReplaceAll(text, s, secret)
	}
	return text
}
