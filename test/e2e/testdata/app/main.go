// Program app is a service for the end-to-end tests. It serves HTTP on port 8080. Like most apps, it takes a while to
// boot, and ends at once on SIGTERM.
package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func main() {
	if len(os.Args) >= 2 && len(os.Args) <= 4 {
		runCommand()
		return
	}

	output, err := os.OpenFile("/dev/stdout", os.O_WRONLY, 0) // as many images do for their logs
	if err != nil {
		log.Fatal(err)
	}
	log.SetOutput(output)
	log.Print("started")
	if os.Getenv("COLOUR") == "none" {
		log.Fatal("there is no such colour")
	}

	addRoutes()
	serve()
}

// runCommand does what the arguments say, instead of serving.
func runCommand() {
	switch {
	case len(os.Args) == 2 && os.Args[1] == "beat":
		go write(os.Getenv("STORE"))
		for {
			var now unix.Timespec
			if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
				log.Fatal(err)
			}
			fmt.Println("beat", os.Getenv("DEVCTL_FENCE"), now.Nano())
			time.Sleep(50 * time.Millisecond)
		}

	case len(os.Args) == 2: // check
		if _, err := get("http://127.0.0.1:8080/"); err != nil {
			log.Fatal(err)
		}

	case len(os.Args) == 3 && os.Args[1] == "get": // get URL
		text, err := get(os.Args[2])
		if err != nil {
			log.Fatal(err)
		}
		fmt.Print(text)

	case len(os.Args) == 3: // note TEXT
		if err := os.WriteFile("/data/note", []byte(os.Args[2]), 0o600); err != nil {
			log.Fatal(err)
		}

	case len(os.Args) == 4: // SERVICE ADDRESS up|down
		log.Print("event ", os.Getenv("DEVCTL_EVENT"), ": ", strings.Join(os.Args[1:], " "))
		log.Print(os.ExpandEnv("stack $DEVCTL_STACK, zone $DEVCTL_ZONE, at $DEVCTL_TIME, because $DEVCTL_REASON"))
		for strings.HasSuffix(os.Getenv("DEVCTL_REASON"), "has marked it") {
			if note, err := get("http://store:8080/note"); err == nil && note != "wait" {
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func addRoutes() {
	http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		if os.Getenv("BROKEN") != "" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		name, _ := os.Hostname()
		fmt.Fprintln(w, name, os.Getenv("COLOUR"))
	})

	http.HandleFunc("/slow", func(http.ResponseWriter, *http.Request) { time.Sleep(10 * time.Millisecond) })
	http.HandleFunc("/work", func(http.ResponseWriter, *http.Request) {
		for begun := time.Now(); time.Since(begun) < 300*time.Millisecond; {
		}
	})
	http.HandleFunc("/report", func(http.ResponseWriter, *http.Request) { time.Sleep(5 * time.Second) })

	http.HandleFunc("/password", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "/run/secrets/password") })
	http.HandleFunc("/note", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "/data/note") })

	http.HandleFunc("/eat", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, len(bytes.Repeat([]byte("x"), 512<<20)), "bytes")
	})

	http.HandleFunc("/store/", func(w http.ResponseWriter, r *http.Request) {
		text, err := get("http://store:8080/" + strings.TrimPrefix(r.URL.Path, "/store/"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		_, _ = io.WriteString(w, text)
	})
}

// serve listens after the boot time, until SIGTERM.
func serve() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	warmUp, _ := time.ParseDuration(os.Getenv("WARM_UP")) // 0 if it is not set
	warm := time.Now().Add(warmUp)
	server := &http.Server{Addr: cmp.Or(os.Getenv("BIND"), ":8080"), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if time.Now().Before(warm) {
			http.Error(w, "it is warming up", http.StatusServiceUnavailable)
			return
		}
		http.DefaultServeMux.ServeHTTP(w, r)
	})}

	boot, _ := time.ParseDuration(cmp.Or(os.Getenv("BOOT"), "500ms"))
	time.AfterFunc(boot, func() {
		failAtBoot(os.Getenv("FAIL"))
		log.Print("listens")
		log.Print(server.ListenAndServe())
	})

	<-ctx.Done()
	linger, _ := time.ParseDuration(os.Getenv("LINGER"))
	time.Sleep(linger)
	log.Print("stops")
	if os.Getenv("GRACEFUL") == "" {
		return
	}
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}

// failAtBoot ends the program in the named way, if there is one.
func failAtBoot(way string) {
	switch way {
	case "trace":
		log.Fatal("KeyError: STRIPE_KEY", strings.Repeat("\n  from lib/boot.rb", 200))
	case "settings":
		log.Fatal("cannot start with ", os.Args, " and ", os.Getenv("TOKEN"))
	case "memory":
		log.Fatal(len(bytes.Repeat([]byte("x"), 512<<20)), " bytes fit")
	}
}

// write keeps sending the fence and the start time of this instance to a store.
func write(store string) {
	url := fmt.Sprintf("http://%s/%s/%d", store, os.Getenv("DEVCTL_FENCE"), time.Now().UnixNano())
	client := http.Client{Timeout: 5 * time.Second}
	for range time.Tick(50 * time.Millisecond) {
		if resp, err := client.Post(url, "", nil); err == nil {
			resp.Body.Close()
		}
	}
}

func get(url string) (string, error) {
	resp, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, text)
	}
	return string(text), err
}
