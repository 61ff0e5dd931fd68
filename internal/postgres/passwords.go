package postgres

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"

	"devctl/api"
)

// PasswordName returns the name of a user's present password among the Secrets. A new password has a new name, so the
// services that use it restart.
func PasswordName(s api.PostgresServer, user string) string {
	if id := s.Database(user).PasswordID; id != "" {
		return user + "." + id
	}
	return user
}

// Password returns a user's password. All passwords of a server follow from its secret.
func (a Admin) Password(user string) string {
	return api.ServiceHash([]byte(a.Secret), PasswordName(a.Server, user))[:40]
}

// LoginSQL returns the statement that gives a user its password. It only contains a hash, because PostgreSQL logs
// statements that fail.
func (a Admin) LoginSQL(user string) string {
	salt := sha256.Sum256([]byte(a.Secret + user))
	return fmt.Sprintf("ALTER ROLE %s LOGIN PASSWORD %s;", identifier(user), literal(verifier(a.Password(user), salt[:16])))
}

// verifier returns the hash that PostgreSQL stores for a password.
func verifier(password string, salt []byte) string {
	const rounds = 4096
	key, _ := pbkdf2.Key(sha256.New, password, salt, rounds, sha256.Size) // the sizes are valid
	sign := func(text string) []byte {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	stored, encode := sha256.Sum256(sign("Client Key")), base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", rounds, encode(salt), encode(stored[:]), encode(sign("Server Key")))
}

// verifies reports whether a stored hash is that of a password.
func verifies(hash, password string) bool {
	_, rest, _ := strings.Cut(hash, ":")
	encoded, _, _ := strings.Cut(rest, "$")
	salt, err := base64.StdEncoding.DecodeString(encoded)
	return err == nil && verifier(password, salt) == hash
}

// ChangedPasswords returns the users who can no longer log in with their password.
func (s Session) ChangedPasswords(ctx context.Context) (users []string, err error) {
	rows, err := s.query(ctx, "SELECT rolname, rolpassword, rolcanlogin FROM pg_authid ORDER BY 1")
	for _, row := range rows {
		user, hash, enabled := row[0], row[1], row[2] == "t"
		if (user == Replicator || s.Server.HasDatabase(user)) && !(enabled && verifies(hash, s.Password(user))) {
			users = append(users, user)
		}
	}
	return users, err
}
