package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// rule accepts or refuses the clients for whom its condition is true.
type rule struct {
	line      *line
	action    string
	accept    bool
	rewrites  bool // It changes the path instead, and the later rules decide. See [ruleReader.split].
	condition condition
}

// ruleList is a list of rules of one kind. The first match decides; without a match the client is accepted.
type ruleList []rule

// ruleLists are several lists, all of which must accept a client.
type ruleLists []ruleList

func (list ruleList) served(s situation) answer {
	served := exactly(convert.Everyone())
	for _, r := range slices.Backward(list) {
		if r.accept {
			served = served.or(r.condition.holds(s))
		} else if !r.rewrites {
			served = served.and(r.condition.holds(s).not())
		}
	}
	return served
}

func (all ruleLists) served(s situation) answer {
	served := exactly(convert.Everyone())
	for _, list := range all {
		served = served.and(list.served(s))
	}
	return served
}

// undecided returns who is served if the tests that are not about addresses may have any result.
func (all ruleLists) undecided() answer {
	s := situation{open: map[string]bool{}}
	for _, r := range slices.Concat(all...) {
		for _, text := range r.unknown() {
			s.open[text] = true
		}
	}
	return all.served(s)
}

// ruleReader parses the rules for a listener.
type ruleReader struct {
	importer *importer
	listener *configs.Listener
	frontend *section
	binds    []bind   // Those of the listener.
	section  *section // the section whose ACLs apply
	calls    callKind
	routed   bool // routes choose between backends, or see another path than a backend does, so the rules of a backend are not for all clients
	shared   bool // The frontend has both gRPC and other requests, and this reader is for one of them.

	senders    convert.Addresses            // peers that must send a PROXY header
	tracked    map[string]convert.Addresses // clients whose connections are counted by address, by counter
	other      map[string]bool              // counters with another key
	secondPass bool                         // all rules were read once, so tracked is complete
	changed    bool                         // src is not the address of the client any more
	peers      ruleLists                    // the rules about connections
	earlyRules ruleLists                    // The session and content rules, which see the peer before a header can name another client.
	admitted   convert.Addresses            // These clients pass allow, deny and their files.
	forwarders convert.Addresses            // peers whose requests name the client

	refusals    ruleLists         // The rules that need routes.
	blocklists  []string          // Files of addresses that routes refuse, because a listener has only one deny_file.
	sourceFiles bool              // See [ruleReader.allowsSourceFiles].
	headers     map[string]string // The request headers that the rules set or remove.
	hostChanged bool              // Later rules see another Host header than routes do.

	hostChangedInFrontend bool // That was so before use_backend.
}

func (im *importer) newRuleReader(f *section, binds []bind, l *configs.Listener, calls callKind) *ruleReader {
	backends := im.reachable(f)
	rewrites := slices.ContainsFunc(backends, func(b *section) bool { return b != f && slices.ContainsFunc(b.lines, changesRequests) })
	return &ruleReader{
		importer: im, listener: l, frontend: f, binds: binds, tracked: map[string]convert.Addresses{}, other: map[string]bool{},
		calls: calls, routed: len(backends) > 1 || rewrites, headers: map[string]string{}, shared: im.sharesWithCalls(f),
	}
}

// list parses the rules of a section that begin with words, after which the action follows. Those of its defaults come first.
func (r *ruleReader) list(s *section, words ...string) ruleList {
	var list ruleList
	if s.defaults != nil {
		list = r.list(s.defaults, words...)
	}
	for _, l := range s.lines {
		if !l.begins(words...) || len(l.words) == len(words) {
			continue
		}
		r.section = s
		action, rest := l.words[len(words)], l.words[len(words)+1:]
		if words[0] == "redirect" {
			action = "redirect"
		}
		args, condition := cutCondition(rest)
		decides := rule{line: l, action: action}
		switch action {
		case "accept", "allow":
			decides.accept = true
		case "reject", "deny", "silent-drop", "tarpit", "auth", "redirect", "return", "use-service":
		case "set-path", "replace-path":
			decides.condition, decides.rewrites = r.condition(l, condition), true
			if rewriteOf(l) != nil && readsRequests(r.listener) && decides.condition.routable(r.listener) {
				list = append(list, decides)
			} else {
				r.importer.noteLooser(l, "mqedge cannot change the path in this way, so clients can reach other paths of the endpoints")
			}
			continue
		default:
			r.sideRule(list, l, action, args, condition)
			continue
		}
		decides.condition = r.condition(l, condition)
		if !r.answersHealth(action, args, decides.condition) {
			list = append(list, decides)
		}
	}
	return list
}

// sideRule parses a rule that neither accepts nor refuses. It applies to clients for whom no earlier rule has decided.
func (r *ruleReader) sideRule(before ruleList, l *line, action string, args, condition []string) {
	reached := convert.Everyone()
	for _, b := range before {
		if !b.rewrites {
			reached = reached.Without(b.condition.holds(situation{}).surely)
		}
	}
	counter, tracks := strings.CutPrefix(action, "track-")
	switch {
	case tracks && at(args, 0) == "src":
		counts := rule{line: l, condition: r.condition(l, condition)}
		r.importer.noteCopied(counts, "the limits of the listener")
		r.tracked[counter] = r.tracked[counter].Or(reached.And(counts.condition.holds(situation{}).surely))
	case tracks:
		r.other[counter] = true
	case action == "expect-proxy":
		sends := rule{line: l, condition: r.condition(l, condition)}
		r.importer.noteCopied(sends, "proxy_protocol.trust")
		r.senders = r.senders.Or(reached.And(sends.condition.holds(situation{}).surely))
		if about := sends.unknown(); about != nil {
			r.importer.noteLooser(l, "which peers send a PROXY header depends on %s, which mqedge cannot check: "+
				"list these peers in proxy_protocol.trust", convert.Quote(strings.Join(about, ", ")))
		}
	case action == "set-header" || action == "add-header" || action == "del-header":
		r.headerRule(before, l, args, r.condition(l, condition))
	case action != "set-src": // The table decides about all other actions.
	case l.words[0] == "http-request" && r.forwards(before, l, args, condition):
	default:
		r.changed = true
		r.importer.noteLooser(l, "mqedge cannot replace the client's address in this way, so rules and endpoints see the peer's address")
	}
}
