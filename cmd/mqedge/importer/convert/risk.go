package convert

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/shellword"
)

// AcceptFlag is the command-line flag that fills [Options.Accept].
const AcceptFlag = "accept-looser"

// AcceptAll in [Options.Accept] or [Options.AcceptLeftOut] stands for every place.
const AcceptAll = "all"

// risk is a reason why a listener would be looser than the original.
type risk struct {
	at   Place
	text string
}

// unit collects what [Draft.Server] needs to keep or drop the listeners of one server.
type unit struct {
	listeners []string
	risks     []risk
}

// Server runs convert, which imports one server, or several that share their listeners. If it calls [Draft.Looser] for a risk that the
// operator has not accepted, the listeners that it added are left out, whether it added them before or after that call. Their addresses stay
// claimed, so that no other listener gets their clients.
//
// If convert adds no listener, nothing is opened, and its risks become information.
func (d *Draft) Server(convert func()) {
	outer, u := d.unit, &unit{}
	d.unit = u
	convert()
	d.unit = outer

	if len(u.listeners) == 0 {
		d.harmless = append(d.harmless, u.risks...)
		return
	}
	if d.noteRisks(u.risks) {
		d.leaveOut(u.listeners)
	}
}

// Looser records that the result may serve clients or requests that the original refuses. The text names that risk. Within [Draft.Server]
// it concerns that server, so it must be called again for each server that shares the directive. Outside, it concerns all listeners.
func (d *Draft) Looser(at Place, format string, args ...any) {
	d.unit.risks = append(d.unit.risks, risk{at, fmt.Sprintf(format, args...)})
}

// noteRisks adds their notes, and reports whether any is not accepted.
func (d *Draft) noteRisks(risks []risk) (refused bool) {
	for _, r := range risks {
		if d.named(d.accept, r.at) {
			d.add(r.at, Looser, fmt.Sprintf("%s. It is imported because of --%s", r.text, AcceptFlag), false)
			continue
		}
		refused = true
		d.add(r.at, Looser, fmt.Sprintf("%s. The listener is left out; to import it with this risk, add %s", r.text, d.flagFor(AcceptFlag, r.at)), false)
	}
	return refused
}

// flagFor returns the flag with which the operator names a place. It is quoted for a shell, because the name of a file can contain spaces.
func (d *Draft) flagFor(flag string, at Place) string {
	return "--" + flag + "=" + shellword.Quote(d.Origin(at))
}

// named reports whether the operator has named the place, by the path in the comments or by that in the notes.
func (d *Draft) named(accepted []string, at Place) bool {
	return slices.ContainsFunc(accepted, func(named string) bool {
		return named == AcceptAll || named == d.Origin(at) || filepath.Clean(named) == filepath.Clean(at.String())
	})
}

func (d *Draft) leaveOut(listeners []string) {
	for _, name := range listeners {
		d.leftOut = append(d.leftOut, d.Config.Listeners[name].Bind...)
		delete(d.Config.Listeners, name)
		d.dropComments("listeners." + name)
	}
}

// settleRisks applies the risks that concern all listeners, and removes the upstreams of listeners that were left out.
func (d *Draft) settleRisks() {
	if d.Empty() {
		d.harmless = append(d.harmless, d.unit.risks...)
	} else if d.noteRisks(d.unit.risks) {
		d.leaveOut(slices.Sorted(maps.Keys(d.Config.Listeners)))
	}
	for _, r := range d.harmless {
		sameLine := func(n Note) bool { return n.Severity == Looser && n.File == r.at.File && n.Line == r.at.Line }
		if !slices.ContainsFunc(d.notes, sameLine) {
			d.add(r.at, Information, "it has no effect on the imported listeners", true)
		}
	}
	if len(d.leftOut) == 0 {
		return
	}
	used := make(map[string]bool)
	for _, l := range d.Config.Listeners {
		for _, name := range l.Upstreams() {
			used[name] = true
		}
	}
	for name := range d.Config.Upstreams {
		if !used[name] {
			delete(d.Config.Upstreams, name)
			d.dropComments("upstreams." + name)
		}
	}
}

func (d *Draft) dropComments(path string) {
	maps.DeleteFunc(d.Comments, func(at, _ string) bool { return at == path || strings.HasPrefix(at, path+".") })
}
