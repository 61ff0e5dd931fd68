package manual

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"devctl/internal/base/lists"
	"devctl/internal/base/suggest"
)

// Lookup returns the topic with this name, or nil. It also takes the paths that older versions print in their hints,
// which end in .md.
func (m *Manual) Lookup(name string) *Topic {
	return cmp.Or(m.named(strings.ToLower(name)), m.at(strings.TrimPrefix(name, "docs/")))
}

// Find returns the topics that match a query, the best first. It tries ever looser searches, and stops at the first
// one that finds something.
func (m *Manual) Find(query string) []*Topic {
	if topic := m.Lookup(query); topic != nil {
		return []*Topic{topic}
	}

	words := keywords(query)
	if len(words) == 0 {
		return nil
	}

	equals := func(text string) bool { return slices.Equal(keywords(text), words) }
	contains := func(text string) bool { return containsAll(keywords(text), words) }
	forUsers := lists.Filter(m.Topics, func(t *Topic) bool { return t.Part.ForUsers() })

	for _, search := range []func() []*Topic{
		func() []*Topic {
			return lists.Filter(m.Topics, func(t *Topic) bool { return t.IsPage() && equals(t.Name) })
		},
		func() []*Topic { return m.byTerm(equals) },
		func() []*Topic { return byTitle(forUsers, equals) },
		func() []*Topic { return append(m.byTerm(contains), byTitle(forUsers, contains)...) },
		func() []*Topic { return byText(forUsers, words) },
		func() []*Topic { return append(byTitle(m.Topics, contains), byText(m.Topics, words)...) },
	} {
		if found := search(); len(found) > 0 {
			return withoutRepeats(found)
		}
	}
	return nil
}

// Suggest returns the page name or term that a misspelled query may mean, or "".
func (m *Manual) Suggest(query string) string {
	pages := lists.Filter(m.Topics, (*Topic).IsPage)
	known := lists.Map(pages, func(t *Topic) string { return t.Name })
	for _, term := range m.Terms {
		known = append(known, term.Text)
	}

	// A section may have been renamed, but its page remains.
	if page, _, ok := strings.Cut(query, "/"); ok && m.named(page) != nil {
		return page
	}
	return suggest.Nearest(query, known)
}

func (m *Manual) byTerm(matches func(string) bool) (found []*Topic) {
	for _, term := range m.Terms {
		if matches(term.Text) {
			found = append(found, term.Topic)
		}
	}
	return found
}

// byTitle also matches the section of a command without the word "devctl".
func byTitle(topics []*Topic, matches func(string) bool) []*Topic {
	return lists.Filter(topics, func(t *Topic) bool {
		return matches(t.Title) || matches(strings.TrimPrefix(t.Title, "devctl "))
	})
}

// byText returns the topics whose own text has the phrase, those that have it most often first.
func byText(topics []*Topic, phrase []string) []*Topic {
	counts := map[*Topic]int{}
	for _, topic := range topics {
		for _, block := range topic.blocks[:topic.ownLen] {
			counts[topic] += countPhrase(keywords(plainText(block, topic.source)), phrase)
		}
	}

	found := lists.Filter(topics, func(t *Topic) bool { return counts[t] > 0 })
	slices.SortStableFunc(found, func(a, b *Topic) int { return counts[b] - counts[a] })
	return found
}

// keywords returns the words of a text in the form in which searches compare them: in lower case, and without a plural s.
func keywords(text string) []string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) })
	for i, word := range words {
		if word != "https" {
			words[i] = strings.TrimSuffix(word, "s")
		}
	}
	return slices.DeleteFunc(words, func(word string) bool { return word == "" })
}

func containsAll(words, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(word string) bool { return !slices.Contains(words, word) })
}

func countPhrase(words, phrase []string) (count int) {
	for i := 0; i+len(phrase) <= len(words); i++ {
		if slices.Equal(words[i:i+len(phrase)], phrase) {
			count++
		}
	}
	return count
}

func withoutRepeats(topics []*Topic) (unique []*Topic) {
	for _, topic := range topics {
		if !slices.Contains(unique, topic) {
			unique = append(unique, topic)
		}
	}
	return unique
}
