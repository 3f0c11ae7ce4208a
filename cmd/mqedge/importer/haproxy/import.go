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
// configuration, if a value for the result is not UTF-8, or if the configuration contains nothing that mqedge can use.
func Import(paths []string, o convert.Options) (*convert.Result, error) {
	files, err := listFiles(paths)
	if err != nil {
		return nil, err
	}
	named := strings.Join(paths, ", ")
	sections, preprocessorLines, err := read(files)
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
		Draft: draft, protocolFlag: o.Protocol, keywords: keywords(), global: &section{kind: "global", head: &line{}},
		backends: map[string]*section{}, resolvers: map[string]*section{}, imported: map[*section]bool{}, upstreamByContent: map[string]string{},
		upstreamByKey: map[upstreamKey]string{}, serverCache: map[*section][]server{}, evidenceCache: map[*section]convert.Stream{},
		getsMQTTPath: map[*section]bool{}, nameFiles: map[nameFile]textTest{}, lists: map[string]fileContent{},
	}
	im.collect(sections)
	im.checkDefaultPath(files)
	im.findMQTTPathBackends(sections)
	for _, s := range sections {
		if s.kind == "frontend" || s.kind == "listen" {
			// Server is a transaction around one frontend: it drops the listeners if they have a risk that the operator has not accepted.
			im.Server(func() {
				im.importFrontend(s)
				if !s.skipped {
					im.reportRisks(im.affectingSections(s)...)
				}
				im.onlyRedirects = false
			})
			im.recordOriginal(s)
		}
	}
	im.importLogs(sections)
	preprocessorSection := &section{head: &line{}, lines: preprocessorLines} // Lines such as .if belong to no real section.
	im.reportRisks(im.global, preprocessorSection)
	for _, l := range preprocessorLines {
		if isOutermostIf := l.begins(".if") && !l.insideIf; isOutermostIf {
			im.noteStricter(l, "the importer cannot evaluate this condition, so all lines up to .endif are skipped")
		}
	}
	for _, s := range sections {
		im.reportKeywordNotes(s)
		for _, l := range s.lines {
			im.RecordMisencoded(l.at, l.words)
		}
		if s.protectsStatistics() {
			im.note(s.head, convert.ProtectedPage)
		}
	}
	const exampleOrigin = "haproxy.cfg:12" // For the result's header.
	result, err := im.Finish(paths[0], "haproxy", exampleOrigin)
	if err != nil {
		return nil, err
	}
	// LostBrokers are frontends for MQTT or hooks that were left out. The caller has a more specific error for them.
	if im.Empty() && result.LostBrokers == nil {
		return result, nothingImportedError(named, sections)
	}
	return result, nil
}

func nothingImportedError(file string, sections []*section) error {
	for _, s := range sections {
		if (s.kind == "frontend" || s.kind == "listen") && !s.http() && len(s.ownLines("bind")) > 0 {
			return fmt.Errorf("%s: %w: no frontend or listen section could be imported", file, convert.ErrNothing)
		}
	}
	return fmt.Errorf("%s: %w: the file has no frontend or listen section that mqedge can replace", file, convert.ErrNothing)
}

// importer holds the sections and caches of one import, and the Draft of its result.
type importer struct {
	*convert.Draft
	protocolFlag      string
	keywords          keywordTable
	global            *section // The lines of all global sections.
	globalSpans       []convert.Span
	specificBinds     []bindPort // See [importer.checkWildcards].
	wildcardIPv4Binds []bindPort // The binds of 0.0.0.0.
	onlyRedirects     bool       // The listeners that are being imported pass no request to a backend.

	backends          map[string]*section // Includes listen sections.
	resolvers         map[string]*section
	imported          map[*section]bool      // The backends and resolvers that an upstream uses.
	upstreamByContent map[string]string      // Values are upstream names.
	upstreamByKey     map[upstreamKey]string // Likewise.
	nameFiles         map[nameFile]textTest
	lists             map[string]fileContent // See [importer.readList].
	serverCache       map[*section][]server
	evidenceCache     map[*section]convert.Stream // What each backend suggests about its protocol.
	getsMQTTPath      map[*section]bool           // The backends that get the usual path of MQTT over WebSocket.
}

func (im *importer) note(l *line, format string, args ...any) { im.Note(l.place(), format, args...) }

func (im *importer) noteLost(l *line, feature, format string, args ...any) {
	im.Lost(l.place(), feature, format, args...)
}

// noteStricter reports that, because of a line, mqedge will refuse some clients that HAProxy serves.
func (im *importer) noteStricter(l *line, format string, args ...any) {
	im.Stricter(l.place(), format, args...)
}

// noteLooser reports that, because of a line, mqedge could serve clients that HAProxy refuses. The frontend that is being imported is then
// left out, unless the operator accepts the risk. For a risk that does not depend on the frontend, see [line.addRisk].
//
// A listener that only redirects admits nobody to a backend, so there an inexact rule is merely a difference.
func (im *importer) noteLooser(l *line, format string, args ...any) {
	if im.onlyRedirects && (l.isRule() || l.begins("acl")) {
		im.noteLost(l, "this rule", "mqedge cannot keep applying this rule exactly, so it may redirect requests to https that HAProxy "+
			"refuses or answers in another way")
		return
	}
	im.Looser(l.place(), format, args...)
}

func (im *importer) noteLooserOrStricter(looser bool, l *line, format string, args ...any) {
	if looser {
		im.noteLooser(l, format, args...)
	} else {
		im.noteStricter(l, format, args...)
	}
}

// place names a line by its keyword, and an option also by its name.
func (l *line) place() convert.Place {
	at := l.at
	first := l.words[0]
	hasTwoWordName := first == "option" || first == "timeout" || first == "no" || first == "stats" ||
		first == "http-check" || first == "tcp-check"
	if len(l.words) > 1 && hasTwoWordName {
		at.Word = first + " " + l.words[1]
	}
	return at
}

// collect classifies all lines, and finds the sections that others refer to.
func (im *importer) collect(sections []*section) {
	for _, s := range sections {
		im.classify(s)
		im.collectBindPorts(s)
		named := map[string]map[string]*section{"backend": im.backends, "listen": im.backends, "resolvers": im.resolvers}[s.kind]
		switch {
		case s.kind == "global":
			im.globalSpans = append(im.globalSpans, s.span())
			im.global.lines = append(im.global.lines, s.lines...)
			im.global.linesInsideIf = append(im.global.linesInsideIf, s.linesInsideIf...)
			// Treat the line "global" itself like a line inside .if: its risks are reported, but it is not imported.
			im.global.linesInsideIf = append(im.global.linesInsideIf, s.head)
		case named == nil || s.head.insideIf:
		case named[s.name] != nil:
			named[s.name].head.addRisk("the section at %s has the same name, which HAProxy does not allow, so its rules are not imported",
				im.Origin(s.head.at))
		default:
			named[s.name] = s
		}
	}
}

func (im *importer) importFrontend(f *section) {
	if f.disabled() || f.head.insideIf {
		f.skipped = true
		im.note(f.head, "left out, because it is disabled or inside .if")
		return
	}
	if f.isStatisticsPage() {
		f.skipped = true
		im.note(f.head, "left out, because it is HAProxy's statistics page: mqedge has a dashboard at admin.bind, and metrics at /metrics")
		return
	}
	f.chosenBackends = map[*section]bool{}
	binds := im.parseBinds(f)
	if f.httpsRedirectLine() != nil {
		im.onlyRedirects = true
		if binds = im.addRedirectListeners(f, binds); len(binds) == 0 {
			return
		}
		im.onlyRedirects = false
	}
	b, why := im.mainBackend(f)
	if b == nil {
		im.skip(f, "left out, because %s", why)
		im.noteComputedBackendNames(f)
		return
	}
	traffic, why := im.trafficOf(f, b)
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
		im.noteComputedBackendNames(f)
		return
	}
	if f.evaluates("dst_port") || b.evaluates("dst_port") || len(ports) > 1 && b.hasServerWithoutPort() {
		binds = splitByPort(binds)
	}
	bindsPerListener := convert.Kinds(binds, sameSettings) // Kinds groups by equal settings.
	for _, group := range bindsPerListener {
		defaultServerPort := cmp.Or(group[0].settings.port, ports[0]) // settings.port is 0 without splitByPort.
		im.importListener(f, b, group, traffic, defaultServerPort)
	}
	if hasRoutes := len(f.chosenBackends) > 0; hasRoutes && traffic != streamTraffic {
		im.noteBackendsWithoutCalls(f)
	}
}

func portsOf(binds []bind) []int {
	var all []int
	for _, b := range binds {
		all = append(all, convert.Ports(b.addresses)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// trafficKind is what the clients of a frontend send.
type trafficKind int

const (
	streamTraffic      trafficKind = iota // Not HTTP, or passed on as bytes.
	grpcTraffic                           // Any gRPC service.
	hookTraffic                           // The gRPC calls of EMQX's hooks.
	webSocketTraffic                      // MQTT over WebSocket.
	httpTraffic                           // HTTP requests that are passed on.
	grpcAndHTTPTraffic                    // gRPC for some backends, and other HTTP for the rest.
)

// trafficOf returns what the clients of a frontend send, or why mqedge cannot serve them.
func (im *importer) trafficOf(f, b *section) (kind trafficKind, why string) {
	switch {
	case !im.readsHTTP(f):
		return streamTraffic, ""
	case im.isWeb(f):
		return httpTraffic, ""
	case im.sharesWithGRPC(f):
		return grpcAndHTTPTraffic, ""
	case im.isGRPCBackend(b):
		return grpcTraffic, ""
	}
	if protocol, _ := im.protocolEvidence(f, b, nil).Protocol(); protocol == "mqtt_ws" {
		return webSocketTraffic, ""
	}
	// isWeb and sharesWithGRPC reject frontends with unsupported path rewrites.
	return streamTraffic, "left out, because mqedge cannot rewrite its requests in this way: keep HAProxy for it"
}

// isGRPCBackend guesses that a backend is for gRPC if its servers get only HTTP/2. Offering HTTP/1.1 too is also usual for web sites and
// brokers, so then the backend's name must suggest gRPC.
func (im *importer) isGRPCBackend(b *section) bool {
	for _, l := range slices.Concat(b.allLines("server"), b.allLines("server-template"), b.allLines("default-server")) {
		_, words := l.parameters()
		for i, word := range words {
			offered := strings.Split(wordAt(words, i+1), ",")
			if (word == "proto" || word == "alpn") && slices.Contains(offered, "h2") && (len(offered) == 1 || convert.NamesGRPC(b.name)) {
				return true
			}
		}
	}
	return false
}

func (im *importer) skip(s *section, format string, args ...any) {
	s.skipped = true
	im.noteStricter(s.head, format, args...)
}
