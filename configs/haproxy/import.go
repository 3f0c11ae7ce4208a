package haproxy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// Options of Import. The zero value works.
type Options struct {
	// Protocol is mqtt or tcp for all listeners. "" means that it is guessed from ports, names and rules about MQTT.
	Protocol string
}

// ErrNothing is returned for a file that contains nothing for mqedge. The notes of the Result say why.
var ErrNothing = errors.New("there is nothing to import")

// Import converts an HAProxy configuration to one of mqedge. It fails if the file cannot be read, if it is not an HAProxy configuration, or
// if it contains nothing that mqedge can use.
func Import(file string, o Options) (*convert.Result, error) {
	sections, err := read(file)
	if err != nil {
		return nil, err
	}
	if len(sections) == 0 {
		return nil, fmt.Errorf("%s: %w: it is empty", file, ErrNothing)
	}
	draft, err := convert.NewDraft(file)
	if err != nil {
		return nil, err
	}
	im := importer{
		Draft: draft, protocol: o.Protocol, global: &section{kind: "global"},
		backends: map[string]*section{}, resolvers: map[string]*section{}, reached: map[*section]bool{}, made: map[string]string{},
		used: map[use]string{}, known: map[*section][]server{}, evidence: map[*section]convert.Stream{}, mqttPath: map[*section]bool{},
	}
	im.collect(sections)
	im.findPaths(sections)
	for _, s := range sections {
		if s.kind == "frontend" || s.kind == "listen" {
			im.frontend(s)
		}
	}
	im.logs(sections)
	im.leftovers(sections)
	if im.Empty() {
		return &convert.Result{Config: im.Config, Notes: im.Notes()}, nothing(file, sections)
	}
	return im.Finish(file, "haproxy", "haproxy.cfg:12"), nil
}

func nothing(file string, sections []*section) error {
	for _, s := range sections {
		if (s.kind == "frontend" || s.kind == "listen") && !s.http() && len(s.own("bind")) > 0 {
			return fmt.Errorf("%s: %w: no frontend or listen could be carried over", file, ErrNothing)
		}
	}
	return fmt.Errorf("%s: %w: it has no frontend or listen that passes clients on to servers in a way that mqedge knows", file, ErrNothing)
}

// importer collects the result.
type importer struct {
	*convert.Draft
	protocol string
	global   *section

	backends  map[string]*section // including listen sections
	resolvers map[string]*section
	reached   map[*section]bool
	made      map[string]string // names of upstreams, by their content
	used      map[use]string    // names of upstreams, by what they are made from
	known     map[*section][]server
	evidence  map[*section]convert.Stream // of backends
	mqttPath  map[*section]bool           // backends for requests with the usual path of MQTT over WebSocket
}

// note adds a note about a line and marks it as used.
func (im *importer) note(l *line, format string, args ...any) {
	l.used = true
	im.Note(l.place(), format, args...)
}

// place names a line by its keyword, and an option also by its name.
func (l *line) place() convert.Place {
	at := l.at
	if first := l.words[0]; len(l.words) > 1 && (first == "option" || first == "timeout" || first == "no" || first == "stats" || first == "http-check" || first == "tcp-check") {
		at.Word = first + " " + l.words[1]
	}
	return at
}

// collect finds the sections that others refer to.
func (im *importer) collect(sections []*section) {
	for _, s := range sections {
		named := map[string]map[string]*section{"backend": im.backends, "listen": im.backends, "resolvers": im.resolvers}[s.kind]
		switch {
		case s.kind == "global" && im.global.head == nil:
			im.global = s
		case s.kind == "global":
			im.global.lines = append(im.global.lines, s.lines...)
			s.lines = nil
		case named != nil && named[s.name] != nil:
			im.note(s.head, "%s is there already in line %d, which HAProxy refuses: the first is taken", convert.Shown(s.name), named[s.name].head.at.Line)
		case named != nil:
			named[s.name] = s
		}
		for _, l := range s.lines {
			for _, name := range l.unset {
				im.Note(l.place(), "the variable %s is not set here, so it is empty: run this with the environment of HAProxy", convert.Shown(name))
			}
		}
	}
}

// frontend imports the listeners of a frontend or a listen section.
func (im *importer) frontend(f *section) {
	if off := f.own("disabled"); off != nil {
		im.skip(f, "is disabled: left out")
		return
	}
	binds := im.binds(f)
	if to := f.toHTTPS(); to != nil {
		binds = im.redirect(f, binds, to)
	}
	b, why := im.backendOf(f)
	if len(binds) == 0 && f.toHTTPS() != nil {
		return
	}
	if b == nil {
		im.skip(f, "left out, as %s", why)
		return
	}
	calls, why := im.calls(f, b)
	if why != "" {
		im.skip(f, "%s", why)
		return
	}
	if len(binds) == 0 {
		im.skip(f, "left out, as it has no bind that mqedge can have")
		return
	}
	ports := portsOf(binds)
	if len(im.servers(b, ports[0])) == 0 && im.template(b, &configs.Upstream{}) == nil {
		im.skip(f, "left out, as %s %s has no server that can be carried over", b.kind, convert.Shown(b.name))
		return
	}
	if f.tests("dst_port") || b.tests("dst_port") || len(ports) > 1 && b.followsPort() {
		binds = byPort(binds)
	}
	for len(binds) > 0 {
		var kind []bind
		kind, binds = sameKind(binds)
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
	requests // HTTP that is passed on
)

// calls returns the content of a frontend, or why mqedge cannot use it.
func (im *importer) calls(f, b *section) (kind callKind, why string) {
	if frontend, backend := f.http(), b.http(); !frontend && !backend {
		return streams, ""
	}
	if im.isWeb(f) {
		return requests, ""
	}
	if im.http2(b) {
		texts := slices.Concat([]string{f.name, b.name}, f.comments, b.comments)
		for _, s := range []*section{f, b} {
			for _, l := range s.lines {
				texts = append(texts, l.text())
			}
		}
		if slices.ContainsFunc(texts, convert.NamesExHook) {
			return hookCalls, ""
		}
		return anyCalls, ""
	}
	if protocol, _ := im.stream(f, b, nil).Protocol(); protocol == "mqtt_ws" {
		return websocket, ""
	}
	return streams, "is HTTP whose requests are changed on the way, or need a password: left out, keep HAProxy for it"
}

// http2 reports whether the servers of a backend get HTTP/2, which gRPC needs.
func (im *importer) http2(b *section) bool {
	for _, l := range slices.Concat(b.under("server"), b.under("default-server")) {
		for i, word := range l.words {
			if (word == "proto" || word == "alpn" || word == "check-proto") && strings.Contains(l.arg(i+1), "h2") {
				return true
			}
		}
	}
	return false
}

// skip adds a note that a section is not imported, and marks its content as used.
func (im *importer) skip(s *section, format string, args ...any) {
	im.note(s.head, format, args...)
	for _, l := range s.lines {
		l.used = true
	}
}

// leftovers adds a note for every line that was not used.
func (im *importer) leftovers(sections []*section) {
	for _, s := range sections {
		switch {
		case s.head.used && (s.kind == "frontend" || s.kind == "listen"):
		case s.kind == "backend" && !im.reached[s]:
			im.skip(s, "no frontend that is imported leads to %s: left out", convert.Shown(s.name))
		case s.kind == "resolvers" && !im.reached[s]:
			im.skip(s, "the system's resolver is asked for the names of endpoints: if it does not know one, write dns: {name: …, port: …, resolver: …} into the upstream")
		}
		if text := sectionReasons()[s.kind]; text != "" {
			im.skip(s, "%s", text)
		}
		for _, l := range s.lines {
			if !l.used && !slices.ContainsFunc(ignored(), func(k string) bool { return l.begins(strings.Fields(k)...) }) {
				im.note(l, "%s", im.reason(s, l))
			}
		}
	}
}
