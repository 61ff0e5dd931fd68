package dump_test

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"devctl/internal/postgres/dump"
	"devctl/test/program"
	"devctl/test/size"
)

func TestTablesIn(t *testing.T) {
	t.Parallel()
	rows := strings.Repeat("SELECT 1;\n", 1e5)
	for file, want := range map[string][]string{
		"":   nil,
		rows: nil,
		`-- devctl: only the tables ["public.a"]` + "\n" + rows:       {"public.a"},
		"\ufeff" + `-- devctl: only the tables ["public.a"]` + "\r\n": {"public.a"},
	} {
		tables, whole, err := dump.TablesIn(strings.NewReader(file))
		if err != nil || !slices.Equal(tables, want) {
			t.Fatalf("%.40q: got %q, %v", file, tables, err)
		}
		if got, _ := io.ReadAll(whole); string(got) != file {
			t.Errorf("%.40q: only %d bytes are left", file, len(got))
		}
	}

	for _, list := range []string{"[]\n", "orders\n", `["a"]`, `["\u001b"]` + "\n"} {
		if _, _, err := dump.TablesIn(strings.NewReader("-- devctl: only the tables " + list)); err == nil {
			t.Errorf("the list %q is accepted", list)
		}
	}
}

const shopSchema = `CREATE TYPE state AS ENUM ('open');
	CREATE TABLE orders (id serial PRIMARY KEY, item text, state state);
	CREATE TABLE payments (paid int CONSTRAINT pays REFERENCES orders ON DELETE CASCADE);
	COMMENT ON CONSTRAINT pays ON payments IS 'kept';
	CREATE VIEW items AS SELECT string_agg(item, ' ' ORDER BY id) FROM orders;
	INSERT INTO orders (item) VALUES ('apple'), ('COMMIT;'); INSERT INTO payments VALUES (1);
	CREATE TABLE audit (item text);
	CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN INSERT INTO public.audit VALUES (new.item); RETURN new; END';
	CREATE TRIGGER noted AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION note();
	ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY anyone ON orders USING (true);
	CREATE TABLE "Log's *" (id int GENERATED ALWAYS AS IDENTITY, day int) PARTITION BY LIST (day);
	CREATE TABLE other_days PARTITION OF "Log's *" DEFAULT; INSERT INTO "Log's *" (day) VALUES (7)`

func TestSingleTables(t *testing.T) {
	size.Long(t, "it builds the image")
	t.Parallel()
	container := startServer(t)
	program.Must(t, "docker", "exec", container, "psql", "-c", "CREATE USER shop", "-c", "CREATE DATABASE shop OWNER shop")
	db := shopIn(container)
	want := func(sql, want string) {
		t.Helper()
		got := program.Must(t, "docker", "exec", container, "psql", "-Atq", "-U", "shop", "-c", sql)
		if got = strings.TrimSpace(got); got != want {
			t.Errorf("%s gives %q, want %q", sql, got, want)
		}
	}
	export := func(file, table string) (tables []string, content string) {
		t.Helper()
		var saved bytes.Buffer
		if err := db.DumpTables(t.Context(), []string{table}, file, &saved); err != nil {
			t.Fatal(err)
		}
		tables, _, err := dump.TablesIn(strings.NewReader(saved.String()))
		if err != nil {
			t.Fatal(err)
		}
		return tables, saved.String()
	}
	wantError := func(err error, text string) {
		t.Helper()
		if text == "" && err != nil || text != "" && (err == nil || !strings.Contains(err.Error(), text)) {
			t.Errorf("got %v, want the error %q", err, text)
		}
	}
	want(shopSchema, "")
	orders, ordersFile := export("orders.sql", "ORDERS")
	logs, logsFile := export("log.sql.gz", `"Log's *"`)

	wantError(db.DumpTables(t.Context(), []string{"orders", "items"}, "-", io.Discard), "there is no table items")
	wantError(db.DumpTables(t.Context(), []string{"orders"}, "orders.dump", io.Discard), "must end in .sql")
	_, err := db.Import(t.Context(), dump.FromFile(strings.NewReader(ordersFile)))
	wantError(err, "only has some tables")

	// Failures change nothing, not even a sequence.
	want("UPDATE orders SET item = 'wrong'; INSERT INTO orders (item) VALUES ('new'); INSERT INTO payments VALUES (3)", "")
	refill := func(file string) error { return db.RefillTables(t.Context(), orders, strings.NewReader(file)) }
	wantError(refill(ordersFile), "violates foreign key constraint")
	want("DELETE FROM payments WHERE paid = 3", "")
	wantError(refill(ordersFile[:strings.Index(ordersFile, "2\tCOMMIT")]), "is incomplete")
	want("TABLE items", "wrong wrong new")

	// Existing tables get their rows, and all that depends on them stays.
	wantError(refill(ordersFile), "")
	want("TABLE items", "apple COMMIT;")
	want("TABLE payments", "1")
	want("INSERT INTO orders (item) VALUES ('next') RETURNING id", "4")
	want("SELECT string_agg(item, ' ') FROM audit", "new next")
	want("SELECT obj_description(oid) FROM pg_constraint WHERE conname = 'pays' AND convalidated", "kept")
	want("SELECT relforcerowsecurity FROM pg_class WHERE relname = 'orders'", "t")
	wantError(db.RefillTables(t.Context(), logs, strings.NewReader(logsFile)), "")
	want(`TABLE "Log's *"`, "1|7")

	// No rows hide in other tables.
	want(`CREATE TABLE later PARTITION OF "Log's *" FOR VALUES IN (9); CREATE TABLE chunk () INHERITS (audit)`, "")
	wantError(db.RefillTables(t.Context(), logs, strings.NewReader(logsFile)), "lacks the partition public.later")
	wantError(db.DumpTables(t.Context(), []string{"audit"}, "-", io.Discard), "has rows in child tables")

	// Dropped ones are created.
	want(`DROP TABLE orders, "Log's *" CASCADE`, "")
	existing, err := db.Existing(t.Context(), append(logs, "public.audit"))
	if err != nil || !slices.Equal(existing, []string{"public.audit"}) {
		t.Errorf("these exist: %q, %v", existing, err)
	}
	for _, file := range []string{ordersFile, logsFile} {
		wantError(db.CreateTables(t.Context(), strings.NewReader(file)), "")
	}
	want("INSERT INTO orders (item) VALUES ('last') RETURNING id", "3")
	want(`INSERT INTO "Log's *" (day) VALUES (8); SELECT sum(id) FROM other_days`, "3")
}
