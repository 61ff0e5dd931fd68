// Program slow boots for the time in BOOT. Then it becomes /app, unless CRASH is set.
package main

import (
	"log"
	"os"
	"syscall"
	"time"
)

func main() {
	boot, err := time.ParseDuration(os.Getenv("BOOT"))
	if err != nil {
		log.Fatal(err)
	}
	time.Sleep(boot)
	if os.Getenv("CRASH") != "" {
		log.Fatal("this release is broken")
	}
	log.Fatal(syscall.Exec("/app", []string{"app"}, os.Environ()))
}
