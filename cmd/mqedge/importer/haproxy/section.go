package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// allLines returns the lines of a section that begin with words, followed by those of its defaults.
func (s *section) allLines(words ...string) []*line {
	var found []*line
	for at := s; at != nil; at = at.defaults {
		found = append(found, at.ownLines(words...)...)
	}
	return found
}

// ownLines is like allLines, but ignores the defaults.
func (s *section) ownLines(words ...string) []*line {
	return slicesx.Filter(s.lines, func(l *line) bool { return l.begins(words...) })
}

// last returns the effective line of those that begin with words: the last one of the section, or else of its defaults.
func (s *section) last(words ...string) *line {
	if own := s.ownLines(words...); own != nil {
		return own[len(own)-1]
	}
	if s.defaults != nil {
		return s.defaults.last(words...)
	}
	return nil
}

// hasOption reports whether an option is set.
func (s *section) hasOption(option string) bool {
	for at := s; at != nil; at = at.defaults {
		for _, l := range slices.Backward(at.lines) {
			switch {
			case l.begins("option", option):
				return true
			case l.begins("no", "option", option), l.begins("default", "option", option):
				return false
			}
		}
	}
	return false
}

// arg returns the word at an index of the line, or "".
func (l *line) arg(i int) string {
	if l == nil || i >= len(l.words) {
		return ""
	}
	return l.words[i]
}

// from returns the words of the line from an index on.
func (l *line) from(i int) []string { return l.words[min(i, len(l.words)):] }

func (l *line) begins(words ...string) bool {
	return len(l.words) >= len(words) && slices.Equal(l.words[:len(words)], words)
}

func (l *line) text() string { return strings.Join(l.words, " ") }

// isDisabledOrEmpty reports whether a backend has no server or is disabled. Such a backend is used to refuse clients.
func (s *section) isDisabledOrEmpty() bool {
	return s != nil && (s.disabled() || !slices.ContainsFunc(s.lines, func(l *line) bool { return l.words[0] == "server" || l.words[0] == "server-template" }))
}

func (s *section) disabled() bool {
	for at := s; at != nil; at = at.defaults {
		for _, l := range slices.Backward(at.lines) {
			if l.begins("disabled") || l.begins("enabled") {
				return l.begins("disabled")
			}
		}
	}
	return false
}

// isStatisticsPage reports whether the section only shows HAProxy's statistics. Any section can inherit stats from defaults, so it must
// also have mode http and no other purpose.
func (s *section) isStatisticsPage() bool {
	shows := s.last("stats", "enable") != nil || s.last("stats", "uri") != nil
	return shows && s.http() && !s.redirects() &&
		len(s.ownLines("server")) == 0 && s.last("default_backend") == nil && len(s.ownLines("use_backend")) == 0
}

// hasServerWithoutPort reports whether a server has no port of its own. HAProxy then takes the one that the client has connected to.
func (s *section) hasServerWithoutPort() bool {
	return slices.ContainsFunc(s.ownLines("server"), func(l *line) bool {
		_, hasPort := serverAddress(l.arg(2), noDefaultPort)
		_, validWithPort := serverAddress(l.arg(2), dummyDefaultPort)
		return !hasPort && validWithPort
	})
}

// redirects reports whether the section answers requests with another address.
func (s *section) redirects() bool {
	return s.http() && (s.ownLines("redirect") != nil || s.ownLines("http-request", "redirect") != nil)
}

// answersItself reports whether a section serves some requests without a server: with a redirect, a fixed response or a page of HAProxy.
func (s *section) answersItself() bool {
	return s.redirects() || s.ownLines("stats") != nil || s.ownLines("http-request", "use-service") != nil ||
		slices.ContainsFunc(s.ownLines("http-request", "return"), func(l *line) bool { return !l.returnsError() })
}

func (l *line) returnsError() bool {
	return strings.Contains(l.text(), " status 4") || strings.Contains(l.text(), " status 5")
}

func (s *section) http() bool { return s.last("mode").arg(1) == "http" }

// protectsStatistics reports whether the section shows statistics or metrics, and has a password or access rules.
func (s *section) protectsStatistics() bool {
	shows := s.ownLines("stats", "enable") != nil || s.ownLines("stats", "uri") != nil ||
		s.ownLines("http-request", "use-service", "prometheus-exporter") != nil
	hasRules := slices.ContainsFunc(s.lines, func(l *line) bool {
		refuses := slices.Contains(l.words, "deny") || slices.Contains(l.words, "reject") || slices.Contains(l.words, "auth")
		return refuses && (l.isRule() || l.begins("stats"))
	})
	return s.ownLines("stats", "auth") != nil || shows && (hasRules || s.last("stats", "auth") != nil)
}
