package convert

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// Options are the operator's choices for an import.
type Options struct {
	// Protocol is mqtt or tcp for all listeners. "" means that it is chosen from the evidence in the file.
	Protocol string
	// Accept has the places (FILE:LINE) at which the result may be looser than the original, or [AcceptAll].
	Accept []string
	// AcceptLeftOut has the places of the servers that may be left out although they lead to a broker, or [AcceptAll].
	AcceptLeftOut []string
	// ForImage says that the result will run in the container image, which has no directory for logs.
	ForImage bool
	// SpeakMQTT has those of [Result.Undecided] from an earlier import of the same file whose endpoints were found to be brokers.
	SpeakMQTT []string
	// SpeakOther has the first addresses of the listeners whose endpoints have contradicted the protocol of an earlier import.
	SpeakOther []string
	// Complete may add to the configuration and its comments before they are printed. It may be nil.
	Complete func(c *configs.Config, comments map[string]string) Findings
}

// Findings are what [Options.Complete] has learned from the brokers, by upstream.
type Findings struct {
	// DeliveryLines has the line for health.delivery, because a Config can hold neither a key that is a comment nor a reference to a
	// password's file.
	DeliveryLines map[string]string
	// OneCluster says whether all brokers were seen to be one cluster. It has only the asked upstreams with a strict hash on the client id.
	OneCluster map[string]bool
}

// ErrNothing is returned for a file that contains nothing for mqedge. The notes of the Result say why.
var ErrNothing = errors.New("there is nothing to import")

// Draft is a configuration under construction.
type Draft struct {
	Config   configs.Config
	Comments map[string]string // by path, see configs.Config.Short

	dir                  string
	notes                []Note
	noted                map[Note]bool
	missingCRLs          map[crlFiles]string
	listeners, upstreams numbers
	taken                map[string]map[string]claim // what listeners use, by port and by the normal form of the host
	granted              map[claim]string            // For each address of the original that a listener was to take over, the address that includes it.

	originals     []Original
	upstreamAt    map[string]Place // by name
	acceptLeftOut []string

	byClientID map[*configs.Upstream]Place // The rule of each upstream whose original hashes or sticks on the whole client id.

	speakMQTT, speakOther, undecided []string // The first addresses of listeners.
	complete                         func(*configs.Config, map[string]string) Findings

	accept   []string
	unit     *unit    // The server that is being imported, or else the whole file.
	harmless []risk   // The risks of servers that have no listener.
	leftOut  []string // The addresses of listeners that were left out for a risk.

	misencoded   []string        // See [Result.Misencoded].
	uncompressed map[string]bool // The first addresses of listeners: see [Draft.LoseCompression].
}

// Result is an imported configuration.
type Result struct {
	Config configs.Config
	YAML   []byte // Config with comments
	Notes  []Note // in the order of the imported configuration
	// LeftOut has the addresses of the listeners that would be looser than the original. If all were left out, YAML is nil.
	LeftOut []string
	// LostBrokers has the places of the servers that lead to a broker and are left out for another reason, unless that is accepted.
	// If no server was imported, YAML is nil.
	LostBrokers []string
	Ports       []Port // All ports of the original.
	// Undecided has the first address of each listener that has protocol tcp only because the file does not show whether it is for MQTT.
	Undecided []string
	// Misencoded has the values of Config in which U+FFFD stands for bytes that are not valid UTF-8, in ascending order.
	Misencoded []string
	// Uncompressed has the names of the listeners that lose WebSocket compression, in ascending order.
	Uncompressed []string
	// Problems is the output of `mqedge check` for YAML on this host, as the file mqedge.yaml: mainly files that are not here. It does not
	// repeat what is in Notes.
	Problems configs.Problems
}

// NewDraft returns an empty draft for importing a file.
func NewDraft(file string, o Options) (*Draft, error) {
	dir, err := filepath.Abs(filepath.Dir(file))
	if err != nil {
		return nil, err
	}
	d := &Draft{
		Config: configs.Default(), Comments: map[string]string{}, dir: dir, accept: o.Accept, unit: &unit{},
		noted: map[Note]bool{}, listeners: numbers{}, upstreams: numbers{}, taken: map[string]map[string]claim{},
		granted: map[claim]string{}, upstreamAt: map[string]Place{}, acceptLeftOut: o.AcceptLeftOut, missingCRLs: map[crlFiles]string{},
		speakMQTT: o.SpeakMQTT, speakOther: o.SpeakOther, complete: o.Complete, byClientID: map[*configs.Upstream]Place{},
		uncompressed: map[string]bool{},
	}
	d.Config.Listeners, d.Config.Upstreams = map[string]*configs.Listener{}, map[string]*configs.Upstream{}
	return d, nil
}

// Empty reports whether no listener was added yet, not even one that was left out afterwards.
func (d *Draft) Empty() bool { return len(d.Config.Listeners)+len(d.leftOut) == 0 }

// AddListener adds a listener, which is named after its protocol. The comments are by the path below it.
func (d *Draft) AddListener(l *configs.Listener, comments map[string]string) {
	name := d.listenerName(l)
	d.Config.Listeners[name] = l
	d.unit.listeners = append(d.unit.listeners, name)
	for at, comment := range comments {
		d.Comments["listeners."+name+at] = comment
	}
}

// AddUpstream adds an upstream and returns its name: the wanted one, or if that is taken, a similar one with the port.
func (d *Draft) AddUpstream(from Place, wanted string, port int, u *configs.Upstream, comments map[string]string) string {
	name := unused(d.Config.Upstreams, d.upstreams, clean(wanted), fmt.Sprint(port))
	d.Config.Upstreams[name], d.upstreamAt[name] = u, from
	for at, comment := range comments {
		d.Comments["upstreams."+name+at] = comment
	}
	return name
}

// Origin returns a place for a comment, relative to the directory of the file.
func (d *Draft) Origin(p Place) string {
	file := p.File
	if absolute, err := filepath.Abs(file); err == nil {
		if rel, err := filepath.Rel(d.dir, absolute); err == nil && filepath.IsLocal(rel) {
			file = rel
		}
	}
	return fmt.Sprintf("%s:%d", Quote(file), p.Line)
}

// File returns the path of a file whose relative path starts from the imported configuration. It is absolute, because the result may be
// saved anywhere.
func (d *Draft) File(name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(d.dir, name)
}

// Finish moves admin.bind if a listener uses its default, prints the draft with a header that names the file and the program, and checks it.
// Without listeners, the result has only notes.
func (d *Draft) Finish(file, program, remark string) *Result {
	d.settleRisks()
	var found Findings
	if d.complete != nil {
		found = d.complete(&d.Config, d.Comments)
	}
	d.relaxHashes(found.OneCluster)
	d.noteSharedHosts()
	ports := d.ports() // It comes first, because the note about a lost broker does not concern the other ports of that server.
	lost := d.lostBrokers()
	result := &Result{Config: d.Config, Notes: d.Notes(), LeftOut: d.leftOut, LostBrokers: lost, Ports: ports, Undecided: d.undecided}
	if len(d.Config.Listeners) == 0 {
		return result
	}
	d.moveAdmin()
	d.keepOnBroker()
	d.replaceInvalidUTF8(reflect.ValueOf(&d.Config))
	result.Misencoded = slices.Sorted(slices.Values(d.misencoded))
	result.Uncompressed = d.listenersLosingCompression()
	head := "# Generated from " + Quote(filepath.Base(file)) + " by `mqedge import " + program + "`. A comment such as " + remark +
		" names the line that\n# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.\n\n"
	result.Config = d.Config
	result.YAML = append([]byte(head), d.recommend(d.Config.Short(d.Comments), found.DeliveryLines)...)
	_, problems := configs.Parse("mqedge.yaml", result.YAML)
	for _, p := range problems {
		// There is a note about these, with the place in the file.
		noted := func(key string) bool { return strings.Contains(p.Path, ".tls."+key) }
		if !p.Warning || !slices.ContainsFunc([]string{"min_version", "max_version", "cipher_suites["}, noted) {
			result.Problems = append(result.Problems, p)
		}
	}
	return result
}

func (d *Draft) moveAdmin() {
	admin := netip.MustParseAddrPort(d.Config.Admin.Bind)
	for port := admin.Port(); port != 0; port++ {
		bind := netip.AddrPortFrom(admin.Addr(), port).String()
		listen, at := d.conflict(bind)
		if listen == nil {
			d.Config.Admin.Bind = bind
			return
		}
		d.Comments["admin.bind"] = at + " is used by the listener from " + d.Origin(*listen)
	}
}
