package postgres

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
)

func identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// LoginSQL returns the statement that gives a user the password which follows from a server's secret. It only contains a hash, because
// PostgreSQL logs statements that fail.
func LoginSQL(secret, user string) string {
	const rounds = 4096
	salt := sha256.Sum256([]byte(secret + user))
	key, _ := pbkdf2.Key(sha256.New, Password(secret, user), salt[:16], rounds, sha256.Size) // the sizes are valid
	sign := func(text string) []byte {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	stored, encode := sha256.Sum256(sign("Client Key")), base64.StdEncoding.EncodeToString
	verifier := fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", rounds, encode(salt[:16]), encode(stored[:]), encode(sign("Server Key")))
	return fmt.Sprintf("ALTER ROLE %s LOGIN PASSWORD %s;", identifier(user), literal(verifier))
}
