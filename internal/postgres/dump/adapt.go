package dump

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
)

const bufferSize = 64 << 10

const quotedName = `(?:"[^"]*"|[^\s"';])+`

var (
	// foreign matches the statements about the old server: its users, its tablespaces and the database's name.
	foreign = regexp.MustCompile(`(?i)^(ALTER [^;']* OWNER TO ` + quotedName + `|CREATE SCHEMA public|` +
		`(GRANT|REVOKE|ALTER DEFAULT PRIVILEGES|(RE)?SET SESSION AUTHORIZATION|SET default_tablespace|` +
		`(CREATE|ALTER|DROP|COMMENT ON) (DATABASE|PUBLICATION|SUBSCRIPTION)|COMMENT ON EXTENSION)\b('[^']*'|[^;'])*);\s*$`)
	// cleaning matches what pg_dump --clean writes before its first object.
	cleaning    = regexp.MustCompile(`^(DROP |ALTER |SELECT pg_catalog\.lo_unlink).*;\s*$`)
	restriction = regexp.MustCompile(`^\\(un)?restrict \w+\s*$`)
	copyIn      = regexp.MustCompile(`(?i)^\s*COPY .* FROM stdin\b.*;\s*$`)
	begin       = regexp.MustCompile(`(?i)^\s*(BEGIN|BEGIN TRANSACTION|START TRANSACTION);\s*$`)
	commit      = regexp.MustCompile(`(?i)\b(COMMIT|END|ROLLBACK)( TRANSACTION| WORK)?\s*(;\s*)?(--.*\s*)?$`)

	errSeveral = errors.New("the file has several databases; dump one of them with pg_dump")
)

// adapt copies SQL, and does to it what pg_restore's options do to an archive. Lines keep their numbers. It fails if the
// file is incomplete, because psql would not.
func adapt(to io.Writer, from *bufio.Reader) error {
	out := bufio.NewWriterSize(to, bufferSize)
	var s script
	for {
		line, unread := from.ReadBytes('\n')
		if unread != nil && unread != io.EOF {
			return fmt.Errorf("read the file: %w", unread)
		}
		keep, err := s.next(line)
		if err != nil {
			return err
		}
		if !keep {
			line = []byte("\n")
		}
		if _, err := out.Write(line); err != nil {
			return err
		}
		if unread != nil {
			return errors.Join(s.end(), out.Flush())
		}
	}
}

// script is the state between two lines of SQL.
type script struct {
	lexer
	inRows        bool // of COPY
	inTransaction bool
	inDump        bool // between the first and the last comment of pg_dump
	inHead        bool // of such a dump, before its first object
	connect       string
}

// next reports whether a line should run.
func (s *script) next(line []byte) (keep bool, err error) {
	text := bytes.TrimRight(line, "\r\n")
	switch {
	case s.inRows:
		s.inRows = string(text) != `\.`
		return true, nil
	case !s.between():
	case string(text) == "-- PostgreSQL database cluster dump":
		return false, errSeveral
	case string(text) == "-- PostgreSQL database dump":
		s.inDump, s.inHead = true, true
	case string(text) == "-- PostgreSQL database dump complete":
		s.inDump, s.inHead = false, false
	case bytes.HasPrefix(text, []byte("-- Name: ")), bytes.HasPrefix(text, []byte("-- Data for Name: ")):
		s.inHead = false
	case bytes.HasPrefix(text, []byte(`\connect `)):
		if s.connect != "" && s.connect != string(text) {
			return false, errSeveral
		}
		s.connect = string(text)
		return false, nil
	case restriction.Match(text), foreign.Match(text), s.inHead && cleaning.Match(text),
		s.inDump && string(text) == `\encoding SQL_ASCII`: // it comes with \connect
		return false, nil
	case copyIn.Match(text):
		s.inRows = true
	case begin.Match(text):
		s.inTransaction = true
	case s.inTransaction && commit.Match(text):
		s.inTransaction = false
	}
	s.scan(line)
	return true, nil
}

func (s *script) end() error {
	switch {
	case s.inRows || s.inDump || s.inTransaction || s.closer != "" || s.comments > 0:
		return errors.New("the file is incomplete")
	case !s.hasCode:
		return errors.New("the file has no statements")
	}
	return nil
}
