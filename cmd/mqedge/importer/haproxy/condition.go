package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// answer is for which clients a condition is true. The two sets differ if that depends on tests that mqedge cannot evaluate.
type answer struct{ surely, perhaps convert.Addresses }

func exactly(a convert.Addresses) answer { return answer{a, a} }

func (a answer) not() answer { return answer{a.perhaps.Not(), a.surely.Not()} }

func (a answer) and(b answer) answer { return answer{a.surely.And(b.surely), a.perhaps.And(b.perhaps)} }

func (a answer) or(b answer) answer { return answer{a.surely.Or(b.surely), a.perhaps.Or(b.perhaps)} }

// condition is the part of a line after if or unless. It is true if all literals of any term are true.
type condition struct {
	unless bool
	terms  [][]literal
}

// literal is an ACL, which is true if any of its tests is, or its negation.
type literal struct {
	not   bool
	tests []test
}

func (c condition) holds(s situation) answer {
	var any answer
	for _, term := range c.terms {
		all := exactly(convert.Everyone())
		for _, l := range term {
			all = all.and(l.holds(s))
		}
		any = any.or(all)
	}
	if c.unless {
		return any.not()
	}
	return any
}

// undecided returns for whom the condition is true if the tests that are not about addresses may have any result.
func (c condition) undecided() answer {
	s := situation{open: map[string]bool{}}
	for _, t := range c.tests() {
		s.open[t.unknown] = true
	}
	return c.holds(s)
}

func (l literal) holds(s situation) answer {
	var any answer
	for _, t := range l.tests {
		any = any.or(t.holds(s))
	}
	if l.not {
		return any.not()
	}
	return any
}

// only reports whether the literal is not negated, and has only tests of one kind.
func (l literal) only(kind func(test) bool) bool {
	return !l.not && !slices.ContainsFunc(l.tests, func(t test) bool { return !kind(t) })
}

// ofWebSocket returns the condition without tests that are true of all requests for a WebSocket, and whether there are any. With not, it is
// about all other requests.
func (c condition) ofWebSocket(not bool) (rest condition, asks bool) {
	if c.unless && len(c.terms) == 1 && len(c.terms[0]) == 1 {
		negated := c.terms[0][0]
		negated.not = !negated.not
		c = condition{terms: [][]literal{{negated}}}
	}
	if c.unless {
		return c, false
	}
	for _, term := range c.terms {
		others := slices.DeleteFunc(slices.Clone(term), func(l literal) bool { return l.not == not && slices.ContainsFunc(l.tests, test.asksForWebSocket) })
		rest.terms, asks = append(rest.terms, others), asks || len(others) < len(term)
	}
	return rest, asks
}

// asksForWebSocket reports whether a test is about fields that only requests for a WebSocket have.
func (t test) asksForWebSocket() bool {
	text := strings.ToLower(t.unknown)
	return strings.Contains(text, "hdr") && ofEveryWebSocket.MatchString(text)
}

// tests returns all tests of a condition.
func (c condition) tests() []test {
	var all []test
	for _, term := range c.terms {
		for _, l := range term {
			all = append(all, l.tests...)
		}
	}
	return all
}

// condition parses the words from if or unless on. Without any it is always true.
func (r *ruleReader) condition(l *line, words []string) condition {
	c := condition{terms: [][]literal{nil}}
	if len(words) == 0 {
		return c
	}
	c.unless = words[0] == "unless"
	if words[0] != "if" && !c.unless {
		return condition{terms: [][]literal{{{tests: []test{unknown(words)}}}}}
	}
	for words = slices.Clone(words[1:]); len(words) > 0; {
		if words[0] == "or" || words[0] == "||" {
			c.terms, words = append(c.terms, nil), words[1:]
			continue
		}
		var next literal
		next, words = r.literal(l, words)
		last := &c.terms[len(c.terms)-1]
		*last = append(*last, next)
	}
	for i, term := range c.terms {
		if len(term) == 0 {
			l.risk("a part of the condition is empty: correct the line")
		}
		if slices.ContainsFunc(term, func(l literal) bool { return l.only(func(t test) bool { return t.text.key == "sni" }) }) {
			// Only a ClientHello has a server name.
			c.terms[i] = slices.DeleteFunc(term, func(l literal) bool {
				return l.only(func(t test) bool { return strings.HasSuffix(t.unknown, "ssl_hello_type 1") })
			})
		}
	}
	return c
}

// literal parses the name of an ACL or { TEST }, after any number of exclamation marks, and returns the remaining words.
func (r *ruleReader) literal(l *line, words []string) (literal, []string) {
	var next literal
	for strings.HasPrefix(words[0], "!") {
		next.not = !next.not
		if words[0] = words[0][1:]; words[0] == "" && len(words) > 1 {
			words = words[1:]
		}
	}
	if words[0] != "{" {
		next.tests = r.named(l, words[0])
		return next, words[1:]
	}
	end := slices.Index(words, "}")
	if end < 0 {
		end = len(words)
		l.risk("a { has no closing }: correct the line")
	}
	next.tests = r.test(l, words[1:end])
	return next, words[min(end+1, len(words)):]
}

// named returns the tests of an ACL. An ACL of the file overrides HAProxy's own.
func (r *ruleReader) named(l *line, name string) []test {
	if acls := r.section.own("acl", name); acls != nil {
		var tests []test
		for _, acl := range acls {
			tests = append(tests, r.test(acl, acl.words[2:])...)
		}
		return tests
	}
	switch name {
	case "TRUE", "WAIT_END", "REQ_CONTENT":
		return []test{{from: convert.Everyone()}}
	case "FALSE":
		return []test{{}}
	case "METH_GET", "METH_POST":
		return r.test(nil, []string{"method", strings.TrimPrefix(name, "METH_")})
	case "LOCALHOST":
		return r.test(nil, []string{"src", "127.0.0.1/8", "::1"})
	}
	t := test{unknown: name, request: strings.HasPrefix(name, "METH_") || strings.HasPrefix(name, "HTTP")}
	if !t.request && name != "RDP_COOKIE" {
		l.risk("there is no ACL %s in this section: correct the line", convert.Quote(name))
	}
	if t.request && r.listener.Protocol == "mqtt" {
		return known(false)
	}
	return []test{t}
}
