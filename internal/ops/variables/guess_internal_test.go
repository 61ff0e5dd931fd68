package variables

import (
	"strings"
	"testing"
)

func TestPasswordsAreGuessedByWords(t *testing.T) {
	t.Parallel()
	const secrets = "DBPASS=root PASS=hunter2 APP_KEYS=a,b BASIC_AUTH=admin:admin dbPassword=a PGPASSWORD=a SECRET_KEY_BASE=a " +
		"DB_PASSWORD=1234 PIHOLE_PW=a APIKEY=a API_KEY_STRIPE=a AWS_SECRET_ACCESS_KEY=a AUTH_TOKEN2=a RESET_TOKEN=a " +
		"RABBITMQ_ERLANG_COOKIE=a DB=Server=db;Password=a DSN=me:a@tcp(db)/shop " +
		"DB=postgres://shop:ab/cd+ef@db/shop STRIPE_SK=example_aB3dE5fG7hI9jK1lM3nO5pQ7 AZURE=Name=shop;AccountKey=aB3dE5fG7hI9jK1lM3nO5pQ7=="
	const settings = "ENABLE_PASSWORD_LOGIN=true PASSWORD_MIN_CHARS=8 CACHE_KEY=v1 SECRETS_BACKEND=env BYPASS=all PWD=/app " +
		"MYSQL_ALLOW_EMPTY_PASSWORD=yes KEYCLOAK_ADMIN=admin VALKEY=db STRIPE_PUBLISHABLE_KEY=pk AUTH_USER=me MAX_TOKENS=4096 " +
		"AWS_ACCESS_KEY_ID=a DB_PASSWORD_FILE=a TOKEN_DAYS=30 TLS_KEY=./key.pem URL=https://a:8080/b@c URL=http://[::1]/@a"
	for lines, want := range map[string]bool{secrets: true, settings: false} {
		for line := range strings.FieldsSeq(lines) {
			name, value, _ := strings.Cut(line, "=")
			if got := new(Stack).LooksSecret(name, value); got != want {
				t.Errorf("%s is a password: %t, want %t", line, got, want)
			}
		}
	}
}
