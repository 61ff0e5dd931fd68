package redact

import (
	"regexp"
	"strings"
)

var (
	// signature matches the secret parts of a signed URL. Ignition logs the URLs of a machine's keys.
	signature = regexp.MustCompile(`((?:Signature|Security-Token)=)[^&\s"]+`)
	// password matches that of a URL such as DATABASE_URL.
	password = regexp.MustCompile(`(://[^\s:/@"]*:)[^\s/@"]+@`)
)

// Signatures returns a text in which no signed URL works.
func Signatures(text string) string {
	if !strings.Contains(text, "Signature=") && !strings.Contains(text, "Security-Token=") {
		return text
	}

	return signature.ReplaceAllString(text, "${1}"+Replacement)
}

// URLs is Signatures, and also removes the passwords in URLs.
func URLs(text string) string {
	if strings.Contains(text, "://") && strings.Contains(text, "@") {
		text = password.ReplaceAllString(text, "${1}"+Replacement+"@")
	}

	return Signatures(text)
}
