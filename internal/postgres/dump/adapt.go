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

var (
	// cleaning matches what pg_dump --clean writes before its first object.
	cleaning    = regexp.MustCompile(`^(DROP |ALTER |CREATE OR REPLACE VIEW |SELECT pg_catalog\.lo_unlink)`)
	restriction = regexp.MustCompile(`^\\(un)?restrict \w+\s*$`)
	copyIn      = regexp.MustCompile(`(?i)^\s*COPY .* FROM stdin\b.*;\s*$`)
	begin       = regexp.MustCompile(`(?i)^\s*(BEGIN|BEGIN TRANSACTION|START TRANSACTION);\s*$`)
	commit      = regexp.MustCompile(`(?i)\b(COMMIT|END|ROLLBACK)( TRANSACTION| WORK)?\s*(;\s*)?(--.*\s*)?$`)

	errSeveral = errors.New("the file has several databases; dump one of them with pg_dump")
)

// adapt copies SQL through a filter. Lines keep their numbers. It fails if the file is incomplete, because psql would
// not.
func adapt(to io.Writer, from *bufio.Reader, f *filter) error {
	out := bufio.NewWriterSize(to, bufferSize)
	s := script{filter: f}
	for {
		line, unread := from.ReadBytes('\n')
		if unread != nil && unread != io.EOF {
			return fmt.Errorf("read the file: %w", unread)
		}
		ready, err := s.next(line)
		if err != nil {
			return err
		}
		if _, err := out.Write(ready); err != nil {
			return err
		}
		if unread != nil {
			_, err := out.Write(s.finishStatement()) // the last one needs no semicolon
			return errors.Join(s.end(), err, out.Flush())
		}
	}
}

// script is the state between two lines of SQL.
type script struct {
	lexer
	filter        *filter
	statement     []byte // its lines so far
	inRows        bool   // of COPY
	skipsRows     bool
	inTransaction bool
	inDump        bool // between the first and the last comment of pg_dump
	inHead        bool // of such a dump, before its first object
	connect       string
}

// next takes a line, and returns the text that can run now.
func (s *script) next(line []byte) ([]byte, error) {
	text := bytes.TrimRight(line, "\r\n")
	switch {
	case s.inRows:
		s.inRows = string(text) != `\.`
		if s.skipsRows {
			return blank(line), nil
		}
		return line, nil
	case !s.between():
	case string(text) == "-- PostgreSQL database cluster dump":
		return nil, errSeveral
	case bytes.HasPrefix(text, []byte(tablesMark)) && s.filter.scope == wholeDatabase:
		return nil, errors.New("the file only has some tables, but its first line does not name them")
	case string(text) == "-- PostgreSQL database dump":
		s.inDump, s.inHead = true, true
	case string(text) == "-- PostgreSQL database dump complete":
		s.inDump, s.inHead = false, false
	case bytes.HasPrefix(text, []byte("-- Name: ")), bytes.HasPrefix(text, []byte("-- Data for Name: ")):
		s.inHead = false
	case bytes.HasPrefix(text, []byte(`\connect `)):
		if s.connect != "" && s.connect != string(text) {
			return nil, errSeveral
		}
		s.connect = string(text)
		return blank(line), nil
	case restriction.Match(text), s.inDump && string(text) == `\encoding SQL_ASCII`: // it comes with \connect
		return blank(line), nil
	}
	s.scan(line)
	s.statement = append(s.statement, line...)
	if !s.between() {
		return nil, nil
	}
	return s.finishStatement(), nil
}

// finishStatement returns what runs in place of the collected lines.
func (s *script) finishStatement() []byte {
	text, alone := s.statement, s.ended == 1 && !s.inStatement
	s.statement, s.ended, s.skipsRows = nil, 0, false
	switch {
	case copyIn.Match(text):
		s.inRows = true
	case begin.Match(text):
		s.inTransaction = true
	case s.inTransaction && commit.Match(text):
		s.inTransaction = false
	}
	if !alone { // pg_dump never writes two statements into a line
		return text
	}
	if s.inHead && cleaning.Match(text) {
		return blank(text)
	}
	adapted := s.filter.apply(string(text))
	if adapted == "" {
		s.skipsRows = true
		return blank(text)
	}
	return []byte(adapted)
}

// blank returns only the line breaks of a text.
func blank(text []byte) []byte { return bytes.Repeat([]byte("\n"), bytes.Count(text, []byte("\n"))) }

func (s *script) end() error {
	switch {
	case s.inRows || s.inDump || s.inTransaction || s.closer != "" || s.comments > 0:
		return errors.New("the file is incomplete")
	case !s.hasCode:
		return errors.New("the file has no statements")
	}
	return nil
}
