package rediscmd_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/redis/bench"
)

func TestBench(t *testing.T) {
	t.Parallel()
	w, dir := withRedis(t, "127.0.7.43"), filepath.Join(t.TempDir(), "new")
	var disks []api.DiskUsage // older agents report none
	w.Cluster.OnUsage = func() (map[string]api.NodeUsage, error) {
		return map[string]api.NodeUsage{"data-1": {Disks: disks}}, nil
	}
	html := filepath.Join(dir, "report.html")
	short := []string{"redis", "bench", "--duration", "100ms", "--sizes", "8MiB,1KiB,128,1024"}

	table := w.Run(append(short, "--html", html, "--girs", dir)...).Want(t, 0, "values of 1KiB (2 of 3)").Out
	if !strings.Contains(table, "P99.9") || strings.Count(table, "1KiB") != 2 || !strings.Contains(table, "Skipped 8MiB") {
		t.Errorf("it prints:\n%s", table)
	}
	var report bench.Report
	if err := json.Unmarshal([]byte(w.Run(append(short, "-o", "json")...).Want(t, 0).Out), &report); err != nil || len(report.Results) != 4 {
		t.Errorf("%v: %+v", err, report)
	}

	for _, file := range []string{html, html + ".new"} { // a run without results changes no file
		w.Run("redis", "bench", "--sizes", "8MiB", "--html", file).Want(t, cmdutil.ExitFailed, "too little memory", "devctl:redis.maxmemory")
	}
	files, _ := os.ReadDir(dir)
	if page, err := os.ReadFile(html); len(files) != 5 || !strings.Contains(string(page), "the Redis Cluster of stack local") {
		t.Errorf("the files are %v, and the page has %d bytes: %v", files, len(page), err)
	}

	disks = []api.DiskUsage{{Size: 1 << 30}, {Size: 1 << 30, Used: 1 << 30}}
	w.Run(short...).Want(t, cmdutil.ExitFailed, "too little disk space", "devctl top")
	w.Run("redis", "bench", "--html", dir).Want(t, cmdutil.ExitFailed, "create the file of --html")
	w.Run("redis", "bench", "--girs", html).Want(t, cmdutil.ExitFailed, "create the folder of --girs")
	w.Run("redis", "bench", "--sizes", "1GiB", "--clients", "0", "--duration", "0").
		Want(t, cmdutil.ExitUsage, `--sizes does not take "1GiB"`, "--clients does not take 0", "--duration does not take 0s")
}
