-- An app's database, with the kinds of objects that hosting providers add.
ALTER DATABASE old SET search_path = app, heroku_ext;
ALTER DATABASE old SET timezone = 'UTC';
ALTER DATABASE old SET log_statement = 'ddl';
ALTER ROLE visitor IN DATABASE old SET work_mem = '8MB';
ALTER SCHEMA public OWNER TO visitor;
COMMENT ON SCHEMA public IS 'changed';

CREATE SCHEMA heroku_ext;
CREATE EXTENSION citext SCHEMA heroku_ext;
CREATE EXTENSION pageinspect;
CREATE EXTENSION pg_buffercache;
CREATE EXTENSION pg_stat_statements;
CREATE EXTENSION postgres_fdw;
CREATE EXTENSION supabase_vault;
INSERT INTO vault.secrets DEFAULT VALUES;

CREATE SCHEMA app;
CREATE TABLE app.people (id serial PRIMARY KEY, name text COLLATE "de_DE", mail heroku_ext.citext);
INSERT INTO app.people (name, mail) VALUES ('Zoe', 'A@b'), ('Änne', 'a@B');
CREATE MATERIALIZED VIEW app.total AS SELECT count(*) FROM app.people;
CREATE VIEW app.grouped AS SELECT id, name FROM app.people GROUP BY id;
CREATE FUNCTION app.one() RETURNS int LANGUAGE sql BEGIN ATOMIC SELECT 1; END;
SELECT lo_from_bytea(7, 'large');
GRANT SELECT ON app.people TO visitor;
ALTER TABLE app.people ENABLE ROW LEVEL SECURITY;
CREATE POLICY visitors ON app.people FOR SELECT TO visitor USING (true);
COMMENT ON POLICY visitors ON app.people IS 'goes';
CREATE POLICY everyone ON app.people USING (false);

CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw;
CREATE USER MAPPING FOR visitor SERVER far OPTIONS (password 'secret');
CREATE FOREIGN TABLE app.remote (a int DEFAULT 1) SERVER far;
COMMENT ON COLUMN app.remote.a IS 'goes';
CREATE PUBLICATION changes FOR ALL TABLES;

CREATE SCHEMA _platform;
CREATE FUNCTION _platform.note() RETURNS event_trigger LANGUAGE plpgsql SET log_min_messages = fatal AS 'BEGIN END';
CREATE EVENT TRIGGER note ON ddl_command_end WHEN TAG IN ('DROP TABLE') EXECUTE FUNCTION _platform.note();
ALTER EVENT TRIGGER note DISABLE;
COMMENT ON EVENT TRIGGER note IS 'goes';
ALTER DATABASE old SET default_transaction_read_only = on;
