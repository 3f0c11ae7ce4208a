package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// addressBounds is the result of evaluating a condition for all client addresses at once. For "if { src 10.0.0.0/8 } { path /a }" with the
// path undecided, the condition is definitely true for no address, and possibly true for 10.0.0.0/8.
type addressBounds struct{ definitely, possibly convert.Addresses }

func exactly(a convert.Addresses) addressBounds { return addressBounds{a, a} }

func (a addressBounds) not() addressBounds {
	return addressBounds{a.possibly.Not(), a.definitely.Not()}
}

func (a addressBounds) and(b addressBounds) addressBounds {
	return addressBounds{a.definitely.And(b.definitely), a.possibly.And(b.possibly)}
}

func (a addressBounds) or(b addressBounds) addressBounds {
	return addressBounds{a.definitely.Or(b.definitely), a.possibly.Or(b.possibly)}
}

// condition is the part of a line after if or unless. Its terms are ORed, and the literals of each term are ANDed: "if a b || !c" has the
// terms [a b] and [!c].
type condition struct {
	unless bool
	terms  [][]literal
}

// literal is an ACL, possibly negated with "!". An ACL is true if any of its tests is.
type literal struct {
	negated bool
	tests   []aclTest
}

// trueFor returns the client addresses for which the condition is true.
func (c condition) trueFor(assume assumptions) addressBounds {
	var any addressBounds
	for _, term := range c.terms {
		all := exactly(convert.Everyone())
		for _, l := range term {
			all = all.and(l.trueFor(assume))
		}
		any = any.or(all)
	}
	if c.unless {
		return any.not()
	}
	return any
}

// boundsByAddress is like trueFor, but lets each test that is not about addresses have any result.
func (c condition) boundsByAddress() addressBounds {
	assume := assumptions{undecided: map[string]bool{}}
	for _, t := range c.tests() {
		assume.undecided[t.nonAddressExpr] = true
	}
	return c.trueFor(assume)
}

func (l literal) trueFor(assume assumptions) addressBounds {
	var any addressBounds
	for _, t := range l.tests {
		any = any.or(t.trueFor(assume))
	}
	if l.negated {
		return any.not()
	}
	return any
}

// requiresOnly reports whether the literal is not negated, and has only tests of one kind.
func (l literal) requiresOnly(kind func(aclTest) bool) bool {
	return !l.negated && !slices.ContainsFunc(l.tests, func(t aclTest) bool { return !kind(t) })
}

// withoutWebSocketTests removes the literals that ask for a WebSocket, such as { hdr(upgrade) -i websocket }, and reports whether there
// were any. If negated is set, it removes their negations instead.
func (c condition) withoutWebSocketTests(negated bool) (rest condition, removed bool) {
	if c.unless && len(c.terms) == 1 && len(c.terms[0]) == 1 {
		inverted := c.terms[0][0]
		inverted.negated = !inverted.negated
		c = condition{terms: [][]literal{{inverted}}}
	}
	if c.unless {
		return c, false
	}
	for _, term := range c.terms {
		others := slices.DeleteFunc(slices.Clone(term), func(l literal) bool {
			return l.negated == negated && slices.ContainsFunc(l.tests, aclTest.asksForWebSocket)
		})
		rest.terms, removed = append(rest.terms, others), removed || len(others) < len(term)
	}
	return rest, removed
}

// asksForWebSocket reports whether a test is about fields that only requests for a WebSocket have.
func (t aclTest) asksForWebSocket() bool {
	text := strings.ToLower(t.nonAddressExpr)
	return strings.Contains(text, "hdr") && webSocketTest.MatchString(text)
}

// tests returns all tests of a condition.
func (c condition) tests() []aclTest {
	var all []aclTest
	for _, term := range c.terms {
		for _, l := range term {
			all = append(all, l.tests...)
		}
	}
	return all
}

// parseCondition parses the words from if or unless on. Without any it is always true.
func (r *ruleReader) parseCondition(l *line, words []string) condition {
	c := condition{terms: [][]literal{nil}}
	if len(words) == 0 {
		return c
	}
	c.unless = words[0] == "unless"
	if words[0] != "if" && !c.unless {
		return condition{terms: [][]literal{{{tests: []aclTest{nonAddressTest(words)}}}}}
	}
	for words = slices.Clone(words[1:]); len(words) > 0; {
		if words[0] == "or" || words[0] == "||" {
			c.terms, words = append(c.terms, nil), words[1:]
			continue
		}
		var next literal
		next, words = r.parseLiteral(l, words)
		last := &c.terms[len(c.terms)-1]
		*last = append(*last, next)
	}
	for i, term := range c.terms {
		if len(term) == 0 {
			l.addRisk("a part of the condition is empty: correct the line")
		}
		if slices.ContainsFunc(term, func(l literal) bool { return l.requiresOnly(func(t aclTest) bool { return t.text.key == "sni" }) }) {
			// Only a ClientHello has a server name, so an additional test for a ClientHello is redundant.
			c.terms[i] = slices.DeleteFunc(term, func(l literal) bool {
				return l.requiresOnly(func(t aclTest) bool { return strings.HasSuffix(t.nonAddressExpr, "ssl_hello_type 1") })
			})
		}
	}
	return c
}

// parseLiteral parses the name of an ACL or { TEST }, after any number of exclamation marks, and returns the remaining words.
func (r *ruleReader) parseLiteral(l *line, words []string) (literal, []string) {
	var next literal
	for strings.HasPrefix(words[0], "!") {
		next.negated = !next.negated
		if words[0] = words[0][1:]; words[0] == "" && len(words) > 1 {
			words = words[1:]
		}
	}
	if words[0] != "{" {
		next.tests = r.namedACL(l, words[0])
		return next, words[1:]
	}
	end := slices.Index(words, "}")
	if end < 0 {
		end = len(words)
		l.addRisk("a { has no closing }: correct the line")
	}
	next.tests = r.parseTest(l, words[1:end])
	return next, words[min(end+1, len(words)):]
}

// namedACL returns the tests of an ACL. An ACL of the file overrides HAProxy's own.
func (r *ruleReader) namedACL(l *line, name string) []aclTest {
	if acls := r.section.ownLines("acl", name); acls != nil {
		var tests []aclTest
		for _, acl := range acls {
			tests = append(tests, r.parseTest(acl, acl.words[2:])...)
		}
		return tests
	}
	switch name {
	case "TRUE", "WAIT_END", "REQ_CONTENT":
		return constantTest(true)
	case "FALSE":
		return constantTest(false)
	case "METH_GET", "METH_POST":
		return r.parseTest(nil, []string{"method", strings.TrimPrefix(name, "METH_")})
	case "LOCALHOST":
		return r.parseTest(nil, []string{"src", "127.0.0.1/8", "::1"})
	}
	t := aclTest{nonAddressExpr: name, aboutRequest: strings.HasPrefix(name, "METH_") || strings.HasPrefix(name, "HTTP")}
	if !t.aboutRequest && name != "RDP_COOKIE" {
		l.addRisk("there is no ACL %s in this section: correct the line", convert.Quote(name))
	}
	if t.aboutRequest && r.listener.Protocol == "mqtt" {
		return constantTest(false)
	}
	return []aclTest{t}
}
