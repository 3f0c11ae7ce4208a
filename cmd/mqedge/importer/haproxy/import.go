package haproxy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// Import converts an HAProxy configuration to one of mqedge. paths are the files and directories that HAProxy gets with -f. Relative paths
// in the configuration start from the directory of the first file. Import fails if a file cannot be read, if it is not an HAProxy
// configuration, or if the configuration contains nothing that mqedge can use.
func Import(paths []string, o convert.Options) (*convert.Result, error) {
	files, err := listFiles(paths)
	if err != nil {
		return nil, err
	}
	named := strings.Join(paths, ", ")
	sections, macros, err := read(files)
	if err != nil {
		return nil, err
	}
	if len(sections) == 0 {
		return nil, fmt.Errorf("%s: %w: it is empty", named, convert.ErrNothing)
	}
	draft, err := convert.NewDraft(files[0], o)
	if err != nil {
		return nil, err
	}
	im := importer{
		Draft: draft, protocol: o.Protocol, keywords: keywords(), global: &section{kind: "global", head: &line{}},
		backends: map[string]*section{}, resolvers: map[string]*section{}, reached: map[*section]bool{}, made: map[string]string{},
		used: map[use]string{}, known: map[*section][]server{}, evidence: map[*section]convert.Stream{}, mqttPath: map[*section]bool{},
		nameFiles: map[nameFile]textTest{},
	}
	im.collect(sections)
	im.checkDefaultPath(files)
	im.findPaths(sections)
	for _, s := range sections {
		if s.kind == "frontend" || s.kind == "listen" {
			im.Server(func() {
				im.frontend(s)
				if !s.skipped {
					im.audit(im.scope(s)...)
				}
			})
			im.account(s)
		}
	}
	im.logs(sections)
	im.audit(im.global, &section{head: &line{}, lines: macros})
	for _, l := range macros {
		if l.begins(".if") && !l.conditional {
			im.noteStricter(l, "the importer cannot evaluate this condition, so all lines up to .endif are skipped")
		}
	}
	for _, s := range sections {
		im.remarks(s)
		if s.protectsStatistics() {
			im.note(s.head, convert.ProtectedPage)
		}
	}
	result := im.Finish(paths[0], "haproxy", "haproxy.cfg:12")
	if im.Empty() && result.LostBrokers == nil {
		return result, nothing(named, sections)
	}
	return result, nil
}

func nothing(file string, sections []*section) error {
	for _, s := range sections {
		if (s.kind == "frontend" || s.kind == "listen") && !s.http() && len(s.own("bind")) > 0 {
			return fmt.Errorf("%s: %w: no frontend or listen section could be imported", file, convert.ErrNothing)
		}
	}
	return fmt.Errorf("%s: %w: the file has no frontend or listen section that mqedge can replace", file, convert.ErrNothing)
}

// importer collects the result.
type importer struct {
	*convert.Draft
	protocol string
	keywords table
	global   *section // The lines of all global sections.
	globals  []convert.Span
	specific []bindPort // See [importer.checkWildcards].
	allIPv4  []bindPort // The binds of 0.0.0.0.

	backends  map[string]*section // including listen sections
	resolvers map[string]*section
	reached   map[*section]bool
	made      map[string]string // names of upstreams, by their content
	used      map[use]string    // names of upstreams, by what they are made from
	nameFiles map[nameFile]textTest
	known     map[*section][]server
	evidence  map[*section]convert.Stream // of backends
	mqttPath  map[*section]bool           // backends for requests with the usual path of MQTT over WebSocket
}

func (im *importer) note(l *line, format string, args ...any) { im.Note(l.place(), format, args...) }

func (im *importer) lost(l *line, feature, format string, args ...any) {
	im.Lost(l.place(), feature, format, args...)
}

// noteStricter reports that, because of a line, mqedge will refuse some clients that HAProxy serves.
func (im *importer) noteStricter(l *line, format string, args ...any) {
	im.Stricter(l.place(), format, args...)
}

// noteLooser reports that, because of a line, mqedge could serve clients that HAProxy refuses. The frontend that is being imported is then
// left out, unless the operator accepts the risk. For a risk that does not depend on the frontend, see [line.risk].
func (im *importer) noteLooser(l *line, format string, args ...any) {
	im.Looser(l.place(), format, args...)
}

// differs adds a note that is either looser or stricter.
func (im *importer) differs(looser bool, l *line, format string, args ...any) {
	if looser {
		im.noteLooser(l, format, args...)
	} else {
		im.noteStricter(l, format, args...)
	}
}

// place names a line by its keyword, and an option also by its name.
func (l *line) place() convert.Place {
	at := l.at
	if first := l.words[0]; len(l.words) > 1 && (first == "option" || first == "timeout" || first == "no" || first == "stats" || first == "http-check" || first == "tcp-check") {
		at.Word = first + " " + l.words[1]
	}
	return at
}

// collect classifies all lines, and finds the sections that others refer to.
func (im *importer) collect(sections []*section) {
	for _, s := range sections {
		im.classify(s)
		im.findSpecific(s)
		named := map[string]map[string]*section{"backend": im.backends, "listen": im.backends, "resolvers": im.resolvers}[s.kind]
		switch {
		case s.kind == "global":
			im.globals = append(im.globals, s.span())
			im.global.lines, im.global.conditional = append(im.global.lines, s.lines...), append(im.global.conditional, s.conditional...)
			im.global.conditional = append(im.global.conditional, s.head) // It is audited, but not imported.
		case named == nil || s.head.conditional:
		case named[s.name] != nil:
			named[s.name].head.risk("the section at %s has the same name, which HAProxy does not allow, so its rules are not imported",
				im.Origin(s.head.at))
		default:
			named[s.name] = s
		}
	}
}

// frontend imports the listeners of a frontend or a listen section.
func (im *importer) frontend(f *section) {
	if f.disabled() || f.head.conditional {
		f.skipped = true
		im.note(f.head, "left out, because it is disabled or inside .if")
		return
	}
	if f.statistics() {
		f.skipped = true
		im.note(f.head, "left out, because it is HAProxy's statistics page: mqedge has a dashboard at admin.bind, and metrics at /metrics")
		return
	}
	f.ledTo = map[*section]bool{}
	binds := im.binds(f)
	if f.toHTTPS() != nil {
		binds = im.redirect(f, binds)
	}
	b, why := im.backendOf(f)
	if len(binds) == 0 && f.toHTTPS() != nil {
		return
	}
	if b == nil {
		im.skip(f, "left out, because %s", why)
		im.noteComputed(f)
		return
	}
	calls, why := im.calls(f, b)
	if why != "" {
		im.skip(f, "%s", why)
		return
	}
	if len(binds) == 0 {
		im.skip(f, "left out, because it has no bind line that mqedge supports")
		return
	}
	ports := portsOf(binds)
	if !im.hasServers(b) {
		im.skip(f, "left out, because %s %s has no server that can be imported", b.kind, convert.Quote(b.name))
		im.noteComputed(f)
		return
	}
	if f.evaluates("dst_port") || b.evaluates("dst_port") || len(ports) > 1 && b.followsPort() {
		binds = byPort(binds)
	}
	for _, kind := range convert.Kinds(binds, sameKind) {
		im.listener(f, b, kind, calls, cmp.Or(kind[0].like.port, ports[0]))
	}
}

// portsOf returns the different ports of binds.
func portsOf(binds []bind) []int {
	var all []int
	for _, b := range binds {
		all = append(all, convert.Ports(b.binds)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// callKind is the content of an HTTP frontend.
type callKind int

const (
	streams   callKind = iota // not HTTP, or passed on as bytes
	anyCalls                  // gRPC
	hookCalls                 // gRPC of EMQX's hooks
	websocket
	requests         // HTTP that is passed on
	callsAndRequests // gRPC for some backends, and other HTTP for the rest
)

// calls returns the content of a frontend, or why mqedge cannot use it.
func (im *importer) calls(f, b *section) (kind callKind, why string) {
	switch {
	case !im.readsHTTP(f):
		return streams, ""
	case im.isWeb(f):
		return requests, ""
	case im.sharesWithCalls(f):
		return callsAndRequests, ""
	case im.http2(b):
		return anyCalls, ""
	}
	if protocol, _ := im.stream(f, b, nil).Protocol(); protocol == "mqtt_ws" {
		return websocket, ""
	}
	return streams, "left out, because mqedge cannot rewrite its requests in this way: keep HAProxy for it"
}

// http2 reports whether the servers of a backend get HTTP/2, which gRPC needs. If they are offered HTTP/1.1 too, that is also usual for web
// sites and brokers, and only a name can tell.
func (im *importer) http2(b *section) bool {
	for _, l := range slices.Concat(b.under("server"), b.under("server-template"), b.under("default-server")) {
		_, words := l.parameters()
		for i, word := range words {
			offered := strings.Split(at(words, i+1), ",")
			if (word == "proto" || word == "alpn") && slices.Contains(offered, "h2") && (len(offered) == 1 || convert.NamesGRPC(b.name)) {
				return true
			}
		}
	}
	return false
}

// skip adds a note that a frontend is not imported.
func (im *importer) skip(s *section, format string, args ...any) {
	s.skipped = true
	im.noteStricter(s.head, format, args...)
}
