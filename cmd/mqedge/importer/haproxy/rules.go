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
	rewrites  bool // The rule neither accepts nor refuses, but changes the path.
	condition condition

	isHealthCheck bool // Its path has become the listener's health_path, which precedes all routes.
}

// answers reports whether HAProxy itself produces the response to the requests that match.
func (r rule) answers() bool { return r.action == "return" || r.action == "use-service" }

// ruleList is a list of rules of one kind. The first match decides; without a match the client is accepted.
type ruleList []rule

// ruleLists are several lists, all of which must accept a client.
type ruleLists []ruleList

// served returns the client addresses that the list definitely accepts, and those that it possibly accepts. assume supplies the results of
// other tests, such as of the path. It goes backwards, so that earlier rules override later ones.
func (list ruleList) served(assume assumptions) addressBounds {
	served := exactly(convert.Everyone())
	for _, r := range slices.Backward(list) {
		if r.accept {
			served = served.or(r.condition.trueFor(assume))
		} else if !r.rewrites {
			served = served.and(r.condition.trueFor(assume).not())
		}
	}
	return served
}

func (all ruleLists) served(assume assumptions) addressBounds {
	served := exactly(convert.Everyone())
	for _, list := range all {
		served = served.and(list.served(assume))
	}
	return served
}

// servedOverAllRequests is like served, but lets each test that is not about addresses have any result.
func (all ruleLists) servedOverAllRequests() addressBounds {
	s := assumptions{undecided: map[string]bool{}}
	for _, r := range slices.Concat(all...) {
		for _, text := range r.nonAddressExprs() {
			s.undecided[text] = true
		}
	}
	return all.served(s)
}

// ruleReader parses the rules for a listener.
type ruleReader struct {
	// Inputs.
	importer *importer
	listener *configs.Listener
	frontend *section
	binds    []bind   // The listener's bind lines.
	section  *section // The section whose ACLs apply.
	traffic  trafficKind
	// If hasSeveralOrRewritingBackends is set, a backend's rules cannot be merged with the frontend's, and become routes.
	hasSeveralOrRewritingBackends bool
	sharedWithGRPC                bool // The frontend has both gRPC and other requests, and this reader is for one of them.

	// State that builds up while importAccess reads all rules, twice.
	proxySenders           convert.Addresses            // The peers that must send a PROXY header.
	tracked                map[string]convert.Addresses // For each counter, such as sc0, the clients that "track-sc0 src" counts.
	nonAddressCounters     map[string]bool              // The counters that track something other than src.
	secondPass             bool                         // All rules were read once, so tracked is complete.
	afterUnsupportedSetSrc bool                         // A skipped set-src rule has replaced src, so later src tests cannot be evaluated.
	connectionRules        ruleLists                    // The "tcp-request connection" rules.
	sessionAndContentRules ruleLists                    // These run before an HTTP header can replace src.
	admitted               convert.Addresses            // The clients that the listener's address lists admit.
	setSrcPeers            convert.Addresses            // The peers whose X-Forwarded-For or Forwarded header a set-src rule trusts.
	hostChanged            bool                         // A rule has set the Host header. Routes still see the original.
	hostChangedInFrontend  bool                         // The value of hostChanged after the frontend's rules.

	// Results.
	routeRules             ruleLists         // The rules that become routes. See [ruleReader.split].
	blocklists             []string          // Files of addresses that routes refuse, because a listener has only one deny_file.
	emptyFilesAsSourceFile bool              // An empty "src -f" file, probably filled later, becomes source_file instead of a copy.
	headers                map[string]string // The request headers that the rules set or remove.
}

func (r *ruleReader) forUseBackendLines(f *section) ruleReader {
	reader := *r
	reader.section, reader.hostChanged = f, r.hostChangedInFrontend
	return reader
}

func (im *importer) newRuleReader(f *section, binds []bind, l *configs.Listener, traffic trafficKind) *ruleReader {
	backends := im.usableBackends(f)
	backendRewrites := slices.ContainsFunc(backends, func(b *section) bool { return b != f && slices.ContainsFunc(b.lines, changesRequests) })
	return &ruleReader{
		importer: im, listener: l, frontend: f, binds: binds, tracked: map[string]convert.Addresses{}, nonAddressCounters: map[string]bool{},
		traffic: traffic, hasSeveralOrRewritingBackends: len(backends) > 1 || backendRewrites, headers: map[string]string{},
		sharedWithGRPC: im.sharesWithGRPC(f),
	}
}

// parseRules parses the rules of a section that begin with words, such as "tcp-request content". Rules from defaults come first.
func (r *ruleReader) parseRules(s *section, words ...string) ruleList {
	var list ruleList
	if s.defaults != nil {
		list = r.parseRules(s.defaults, words...)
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
		parsed := rule{line: l, action: action}
		switch action {
		case "accept", "allow":
			parsed.accept = true
		case "reject", "deny", "silent-drop", "tarpit", "auth", "redirect", "return", "use-service":
		case "set-path", "replace-path":
			parsed.condition, parsed.rewrites = r.parseCondition(l, condition), true
			if rewriteOf(l) != nil && readsRequests(r.listener) && parsed.condition.routable(r.listener) {
				list = append(list, parsed)
			} else {
				r.importer.noteLooser(l, "mqedge cannot change the path in this way, so clients can reach other paths of the endpoints")
			}
			continue
		default:
			r.parseSideEffect(list, l, action, args, condition)
			continue
		}
		parsed.condition = r.parseCondition(l, condition)
		if action == "redirect" {
			r.noteRedirect(parsed)
		}
		if parsed.answers() && parsed.nonAddressExprs() == nil && !l.returnsError() { // Other conditions get their notes later.
			r.importer.noteStricter(l, ownAnswerNote)
		}
		parsed.isHealthCheck = r.importAsHealthPath(parsed, args)
		if _, isPrefix := parsed.condition.solePath(); !parsed.isHealthCheck || isPrefix { // Longer paths must not reach a backend.
			list = append(list, parsed)
		}
	}
	return list
}

// parseSideEffect parses a rule that neither accepts nor refuses. It applies to clients for whom no earlier rule has decided.
// [importer.classify] has the notes for other actions.
func (r *ruleReader) parseSideEffect(earlier ruleList, l *line, action string, args, condition []string) {
	assume := ordinaryClient() // Tests of anything but the address get their most common result.
	reached := convert.Everyone()
	for _, b := range earlier {
		if !b.rewrites {
			reached = reached.Without(b.condition.trueFor(assume).definitely)
		}
	}
	counter, tracks := strings.CutPrefix(action, "track-")
	switch {
	case tracks && wordAt(args, 0) == "src":
		trackRule := rule{line: l, condition: r.parseCondition(l, condition)}
		r.importer.noteCopiedAddresses(trackRule, "the limits of the listener")
		r.tracked[counter] = r.tracked[counter].Or(reached.And(trackRule.condition.trueFor(assume).definitely))
	case tracks:
		r.nonAddressCounters[counter] = true
	case action == "expect-proxy":
		expectProxyRule := rule{line: l, condition: r.parseCondition(l, condition)}
		r.importer.noteCopiedAddresses(expectProxyRule, "proxy_protocol.trust")
		r.proxySenders = r.proxySenders.Or(reached.And(expectProxyRule.condition.trueFor(assume).definitely))
		if about := expectProxyRule.nonAddressExprs(); about != nil {
			r.importer.noteLooser(l, "which peers send a PROXY header depends on %s, which mqedge cannot check: "+
				"list these peers in proxy_protocol.trust", convert.Quote(strings.Join(about, ", ")))
		}
	case action == "set-header" || action == "add-header" || action == "del-header":
		r.headerRule(earlier, l, args, r.parseCondition(l, condition))
	case action == "set-src":
		if imported := l.words[0] == "http-request" && r.importSetSrc(earlier, l, args, condition); imported {
			return
		}
		r.afterUnsupportedSetSrc = true
		r.importer.noteLooser(l, "mqedge cannot replace the client's address in this way, so rules and endpoints see the peer's address")
	}
}
