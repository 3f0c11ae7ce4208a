package convert

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// In this file, a server is an nginx server block or an HAProxy frontend.

// Options are the operator's choices for an import.
type Options struct {
	// Protocol is mqtt or tcp for all listeners. "" means that it is chosen from the evidence in the file.
	Protocol string
	// Accept has the places (FILE:LINE) at which the result may serve clients that the imported proxy refuses, or [AcceptAll].
	Accept []string
	// AcceptLeftOut has the places of the servers that may be left out although they lead to a broker, or [AcceptAll].
	AcceptLeftOut []string
	// ForImage says that the result will run in the container image, which has no directory for logs.
	ForImage bool
	// With --ask, a file is imported twice, and its endpoints are probed in between. SpeakMQTT and SpeakOther pass the results to the
	// second import. They identify a listener by its first bind address.
	SpeakMQTT  []string // The listeners in [Result.Undecided] whose endpoints are brokers.
	SpeakOther []string // The listeners whose endpoints do not speak the guessed protocol.
	// Complete may add to the configuration and its comments before they are printed. It may be nil.
	Complete func(c *configs.Config, comments map[string]string) Findings
}

// Findings are what [Options.Complete] has learned from the brokers, by upstream.
type Findings struct {
	// DeliveryLines has health.delivery as a line of YAML, because a Config can hold neither a commented-out key nor a ${file:...}
	// reference.
	DeliveryLines map[string]string
	// OneCluster says whether all brokers were seen to be one cluster. It has only the probed upstreams with hash_strict on the client id.
	OneCluster map[string]bool
}

// ErrNothing is returned for a file that contains nothing for mqedge. The notes of the Result say why.
var ErrNothing = errors.New("there is nothing to import")

// Draft is an mqedge configuration that is being built from the original, which is the imported nginx or HAProxy configuration.
type Draft struct {
	Config   configs.Config
	Comments map[string]string // By key path: see [configs.Config.Short].

	dir               string
	notes             []Note
	noted             map[Note]bool
	missingCRLs       map[crlFiles]string
	listenerSuffixes  lastSuffixes
	upstreamSuffixes  lastSuffixes
	taken             map[string]map[string]placedAddress // The addresses that listeners use, by port and normalised host.
	listenerAddressOf map[placedAddress]string            // Maps a bind of the original to its listener's address, which may be a wildcard.

	originals     []Original
	upstreamAt    map[string]Place // The place of each upstream in the original, by name.
	acceptLeftOut []string

	byClientID map[*configs.Upstream]Place // For an upstream that hashes on the whole client id, the original's directive.

	speakMQTT, speakOther, undecided []string // See [Options.SpeakMQTT] and [Result.Undecided].
	complete                         func(*configs.Config, map[string]string) Findings

	accept         []string
	current        *serverImport // The server that is being imported, or else the whole file.
	unexposedRisks []risk        // Risks (see [Draft.Looser]) whose server got no listener. They are reported only as information.
	leftOut        []string      // The addresses of listeners that were left out for a risk.

	misencoded       []misencodedWord // See [Draft.RecordMisencoded].
	losesCompression map[string]bool  // The listeners that lose WebSocket compression, by their first address.
}

// Result is an imported configuration.
type Result struct {
	Config configs.Config
	YAML   []byte // Config with comments.
	Notes  []Note // In the order of the imported configuration.
	// LeftOut has the addresses of the listeners that would be looser than the original. If all were left out, YAML is nil.
	LeftOut []string
	// LostBrokers has the places of the servers that lead to a broker and are left out for another reason, unless that is accepted.
	// If no server was imported, YAML is nil.
	LostBrokers []string
	Ports       []Port // All ports of the original.
	// Undecided has the first address of each listener that has protocol tcp only because the file does not show whether it is for MQTT.
	Undecided []string
	// Uncompressed has the names of the listeners that lose WebSocket compression, in ascending order.
	Uncompressed []string
	// LoopbackBrokers has the names of the upstreams whose brokers see remote clients at 127.0.0.2, in ascending order.
	LoopbackBrokers []string
	// Problems is what `mqedge check` would report if the result were saved as mqedge.yaml on this host, except what Notes already says.
	// Most problems are about missing files, such as certificates.
	Problems configs.Problems
}

// NewDraft returns an empty draft for importing a file.
func NewDraft(file string, o Options) (*Draft, error) {
	dir, err := filepath.Abs(filepath.Dir(file))
	if err != nil {
		return nil, err
	}
	d := &Draft{
		Config: configs.Default(), Comments: map[string]string{}, dir: dir, accept: o.Accept, current: &serverImport{},
		noted: map[Note]bool{}, listenerSuffixes: lastSuffixes{}, upstreamSuffixes: lastSuffixes{},
		taken: map[string]map[string]placedAddress{}, listenerAddressOf: map[placedAddress]string{},
		upstreamAt: map[string]Place{}, acceptLeftOut: o.AcceptLeftOut, missingCRLs: map[crlFiles]string{},
		speakMQTT: o.SpeakMQTT, speakOther: o.SpeakOther, complete: o.Complete, byClientID: map[*configs.Upstream]Place{},
		losesCompression: map[string]bool{},
	}
	d.Config.Listeners, d.Config.Upstreams = map[string]*configs.Listener{}, map[string]*configs.Upstream{}
	return d, nil
}

// Empty reports whether no listener was added yet, not even one that was left out afterwards.
func (d *Draft) Empty() bool { return len(d.Config.Listeners)+len(d.leftOut) == 0 }

// AddListener adds a listener, which is named after its protocol. The keys of comments are relative paths, such as ".protocol".
func (d *Draft) AddListener(l *configs.Listener, comments map[string]string) {
	name := d.listenerName(l)
	d.Config.Listeners[name] = l
	d.current.listeners = append(d.current.listeners, name)
	for at, comment := range comments {
		d.Comments["listeners."+name+at] = comment
	}
}

// AddUpstream adds an upstream and returns its name: the wanted one, or if that is taken, a similar one with the port.
func (d *Draft) AddUpstream(from Place, wanted string, port int, u *configs.Upstream, comments map[string]string) string {
	name := uniqueName(d.Config.Upstreams, d.upstreamSuffixes, sanitiseName(wanted), fmt.Sprint(port))
	d.Config.Upstreams[name], d.upstreamAt[name] = u, from
	for at, comment := range comments {
		d.Comments["upstreams."+name+at] = comment
	}
	return name
}

// Origin formats p as FILE:LINE, relative to the directory of the imported file if possible.
func (d *Draft) Origin(p Place) string {
	file := p.File
	if absolute, err := filepath.Abs(file); err == nil {
		if rel, err := filepath.Rel(d.dir, absolute); err == nil && filepath.IsLocal(rel) {
			file = rel
		}
	}
	return fmt.Sprintf("%s:%d", Quote(file), p.Line)
}

// File resolves name against the directory of the imported file. The path is absolute, because the result may be saved anywhere.
func (d *Draft) File(name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(d.dir, name)
}

// Finish completes the draft, formats it as YAML, and checks it. Without listeners, the result has only notes. The parameters are for the
// YAML's header: program is nginx or haproxy, and exampleOrigin is a sample FILE:LINE, such as nginx.conf:12. Finish fails if a value
// is not UTF-8.
func (d *Draft) Finish(file, program, exampleOrigin string) (*Result, error) {
	d.applyGlobalRisks()
	var found Findings
	if d.complete != nil {
		found = d.complete(&d.Config, d.Comments)
	}
	d.clearHashStrictInClusters(found.OneCluster)
	d.noteSharedHosts()
	// ports must run before lostBrokers adds its notes. It would otherwise list them for all ports of a server, even those that still work.
	ports := d.ports()
	lost := d.lostBrokers()
	result := &Result{Config: d.Config, Notes: d.Notes(), LeftOut: d.leftOut, LostBrokers: lost, Ports: ports, Undecided: d.undecided}
	if len(d.Config.Listeners) == 0 {
		return result, nil
	}
	d.moveAdminToFreePort()
	d.disableRetriesForAffinity()
	result.Uncompressed = d.listenersLosingCompression()
	result.LoopbackBrokers = d.findLoopbackBrokers()
	head := "# Generated from " + Quote(filepath.Base(file)) + " by `mqedge import " + program + "`. A comment such as " + exampleOrigin +
		" names the line that\n# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.\n\n"
	result.Config = d.Config
	result.YAML = append([]byte(head), d.recommend(d.Config.Short(d.Comments), found.DeliveryLines)...)
	if err := d.checkEncoding(result.YAML); err != nil {
		return nil, err
	}
	_, problems := configs.Parse("mqedge.yaml", result.YAML)
	for _, p := range problems {
		// Skip the warnings about these keys, because a note already reports them with their line in the original.
		noted := func(key string) bool { return strings.Contains(p.Path, ".tls."+key) }
		if !p.Warning || !slices.ContainsFunc([]string{"min_version", "max_version", "cipher_suites["}, noted) {
			result.Problems = append(result.Problems, p)
		}
	}
	return result, nil
}

func (d *Draft) moveAdminToFreePort() {
	admin := netip.MustParseAddrPort(d.Config.Admin.Bind)
	for port := admin.Port(); port != 0; port++ {
		bind := netip.AddrPortFrom(admin.Addr(), port).String()
		takenAt, takenAddress := d.findReservedAddress(bind)
		if takenAt == nil {
			d.Config.Admin.Bind = bind
			return
		}
		d.Comments["admin.bind"] = takenAddress + " is used by the listener from " + d.Origin(*takenAt)
	}
}
