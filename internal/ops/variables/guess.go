package variables

import (
	"regexp"
	"slices"
	"strings"
)

// Nothing in a Compose file says which variables are secret, so devctl guesses it from their names and values.

var (
	wordStart = regexp.MustCompile(`([a-z])([A-Z])`)
	nameWord  = regexp.MustCompile(`[A-Z]+`)

	// These match one word of a name. A word can have another one in front, as DBPASS does.
	passwordWord = regexp.MustCompile(`(PASSWORDS?|PASSWD|PASSPHRASE|PASS|PWD|SECRETS?)$|^(DB)?PW$`)
	keyWord      = regexp.MustCompile(`(TOKEN|KEYS?|SALT|PEPPER|CREDENTIALS)$`)
	harmlessWord = regexp.MustCompile(`^(BYPASS|COMPASS|OLDPWD|PASSKEYS?|HOTKEYS?|MONKEY|VALKEY|PUBKEY|SITEKEY)$`)
	// A name is that of a setting if it has one of these after its last secret word, or before it.
	settingAfter = regexp.MustCompile(`^(FILE|PATH|DIR|NAME|URL|URI|HOST|PORT|ID|ARN|LENGTH|SIZE|BITS|MIN|MAX|TTL|TIMEOUT|` +
		`LIFETIME|EXPIRY|EXPIRES|EXPIRE|EXPIRATION|ENABLED?|DISABLED?|REQUIRED|BACKEND|PROVIDER|DRIVER|ENGINE|METHOD|MODE|TYPE|` +
		`ALGORITHM|POLICY|HEADER|PREFIX|LOGIN|RESET|ROUNDS|ISSUER|AUDIENCE|VERSION)$`)
	settingBefore = regexp.MustCompile(`^(ENABLE|DISABLE|ALLOW|REQUIRE|USE|MIN|MAX)$`)
	kindOfKey     = regexp.MustCompile(`^(PUBLIC|PUBLISHABLE|SITE|CACHE|SORT|PARTITION|ROUTING|FOREIGN|AUTHORIZED)$`)

	switchValue = regexp.MustCompile(`(?i)^(true|false|yes|no|on|off|null|none|0|1)$`)
	shortNumber = regexp.MustCompile(`^\d{1,6}$`)
	fileValue   = regexp.MustCompile(`^(\.{0,2}/[\w./-]+\.\w{2,4}|/run/secrets/[\w.-]+)$`)

	// A password may have a slash, unless only digits come before it, as with a port.
	urlWithPassword = regexp.MustCompile(`://[^/:@\s\[]*:([^/@\s]+|\d*[^\d/@\s][^@\s]*)@`)
	otherPassword   = regexp.MustCompile(`(?i)[;?& ](password|pwd)=[^;&\s]|PRIVATE KEY-----|^\w+:[^/@\s]+@(tcp|unix)\(`)
	variablesInURL  = regexp.MustCompile(`://[^/@\s]*?:(\$[^@\s]+)@`)
	oneVariable     = regexp.MustCompile(`^\$(\w+|\{[^{}]*(\{[^{}]*\}[^{}]*)*\})$`)
	longRun         = regexp.MustCompile(`[A-Za-z0-9]{20,}`)
)

// wordsOf returns the words of a name such as DB_PASSWORD2 or dbPassword, in capitals.
func wordsOf(name string) []string {
	return nameWord.FindAllString(strings.ToUpper(wordStart.ReplaceAllString(name, "$1 $2")), -1)
}

// NamesSecret reports whether the name of a variable says that it is a password or a key.
func NamesSecret(name string) bool {
	words := wordsOf(name)
	for i, word := range slices.Backward(words) {
		before := words[:i]
		switch {
		case settingAfter.MatchString(word):
			return false
		case harmlessWord.MatchString(word), name == "PWD":
		case passwordWord.MatchString(word), i == len(words)-1 && (word == "AUTH" || word == "COOKIE" && slices.Contains(before, "ERLANG")):
			return !slices.ContainsFunc(before, settingBefore.MatchString)
		case keyWord.MatchString(word):
			isOtherKey := i > 0 && kindOfKey.MatchString(words[i-1]) && !slices.ContainsFunc(before, passwordWord.MatchString)
			return !isOtherKey && !slices.ContainsFunc(before, settingBefore.MatchString)
		}
	}
	return false
}

// LooksSecret reports whether a variable with this value is probably a password or a key. It is the only such test.
func (s *Stack) LooksSecret(name, value string) bool {
	words := wordsOf(name)
	endsInPassword := len(words) > 0 && passwordWord.MatchString(words[len(words)-1])
	switch {
	case hasPassword(value):
		return true
	case value == "", switchValue.MatchString(value), fileValue.MatchString(value):
		return false
	case shortNumber.MatchString(value):
		return endsInPassword && NamesSecret(name) || s.usedAsSecret[name]
	}
	return NamesSecret(name) || s.usedAsSecret[name] || looksRandom(value)
}

// isSecret is LooksSecret for an entry, whose mark overrules the guess. If the entry is empty, the name decides.
func (s *Stack) isSecret(name string, e Entry) bool {
	switch {
	case e.Plain:
		return false
	case e.Value == "":
		return NamesSecret(name) || s.usedAsSecret[name]
	}
	return s.LooksSecret(name, e.literal())
}

// HasURLWithPassword reports whether a value contains a URL with a password.
func HasURLWithPassword(value string) bool { return urlWithPassword.MatchString(value) }

// hasPassword reports whether a password is a part of a value.
func hasPassword(value string) bool {
	return HasURLWithPassword(value) || otherPassword.MatchString(value)
}

// looksRandom reports whether a value has a part that is probably a token, as the URL of a webhook does.
func looksRandom(value string) bool {
	isMixed := func(run string) bool {
		return strings.ContainsAny(run, "0123456789") && strings.Trim(run, "0123456789") != ""
	}
	return !strings.Contains(value, "sha256:") && slices.ContainsFunc(longRun.FindAllString(value, -1), isMixed)
}

// NoteSecretUse notes the variables in the value of a key if they are the password of a URL, or all of a secret.
func (s *Stack) NoteSecretUse(key, text string) {
	if match := variablesInURL.FindStringSubmatch(text); match != nil {
		text = match[1]
	} else if !oneVariable.MatchString(text) || !NamesSecret(key) {
		return
	}

	for _, name := range Mentions(text) {
		s.usedAsSecret[name] = true
	}
}
