package api

import (
	"strings"
	"testing"
)

func TestCheckPostgres(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"shop": "", "my-shop2/old_reports": "", "user/select": "",
		"": "not a name for a PostgreSQL server", "Shop": "not a name", "my_shop": "not a name", "shop\n": "not a name", "shop-": "not a name",
		`x'; DROP DATABASE shop; --`: "not a name", strings.Repeat("a", 1<<20): "up to 40",
		"shop/": "not a name for a database", `shop/a"b`: "not a name for a database", "shop/a/b": "not a name for a database",
		"postgres": "reserves", "shop/template1": "reserves", "shop/pg_read": "reserves", "shop/public": "reserves",
	} {
		err := CheckPostgres(name)
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || len(err.Error()) > 300) {
			t.Errorf("%.50q: got %.400v, want %q", name, err, want)
		}
	}
}

func TestPostgresVolumes(t *testing.T) {
	t.Parallel()
	s := PostgresServer{Name: "shop", ID: "abc"}
	for volume, want := range map[string]int{"shop_postgres-abc-12": 12, "shop_postgres-old-1": 0, "shop_postgres-abc-01": 0, "shop_postgres-abc-0": 0, "data": 0} {
		if got := s.CopyOf(volume); got != want {
			t.Errorf("%s: got %d, want %d", volume, got, want)
		}
	}
}
