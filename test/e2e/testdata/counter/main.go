// Command counter prints numbered lines until it is stopped, and then says how many there were.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	fmt.Println("long", strings.Repeat("ä", 50_000))
	fmt.Println("binary \xff\xfe\x01 end")
	fmt.Println("signed https://bucket.example/key?Expires=1&Signature=c2VjcmV0")

	run := rand.Text()
	count := 0
	for ctx.Err() == nil {
		count++
		fmt.Println("number", run, count)
		time.Sleep(50 * time.Millisecond)
	}
	fmt.Println("total", run, count)
}
