// Connects with pgx: once with the URL, and once with the variables.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
)

func main() {
	ctx := context.Background()
	for name, url := range map[string]string{"pgx": os.Getenv("DATABASE_URL"), "pgx-variables": ""} {
		db, err := pgx.Connect(ctx, url)
		if err != nil {
			log.Fatal(err)
		}
		var encrypted bool
		if err := db.QueryRow(ctx, "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()").Scan(&encrypted); err != nil {
			log.Fatal(err)
		}
		fmt.Println(name, encrypted)
	}
}
