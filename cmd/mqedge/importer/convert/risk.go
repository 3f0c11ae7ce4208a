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

// AcceptAll in [Options.Accept] or [Options.AcceptLeftOut] stands for every FILE:LINE.
const AcceptAll = "all"

// risk is a reason why a listener would be looser than the imported nginx or HAProxy: it could serve clients that are refused today. The
// import leaves such a listener out, unless the operator accepts the directive's FILE:LINE with --accept-looser.
type risk struct {
	at   Place
	text string
}

// serverImport collects what [Draft.Server] needs to keep or drop the listeners of one server.
type serverImport struct {
	listeners []string
	risks     []risk
}

// Server runs convert, which imports one server or frontend, or several that share their listeners. If convert calls [Draft.Looser] for a
// risk that the operator has not accepted, all listeners that convert adds are left out. Their addresses stay claimed, so that no other
// listener gets their clients.
//
// If convert adds no listener, no port is exposed, so its risks are only reported as [Information].
func (d *Draft) Server(convert func()) {
	outer, u := d.current, &serverImport{}
	d.current = u
	convert()
	d.current = outer

	if len(u.listeners) == 0 {
		d.unexposedRisks = append(d.unexposedRisks, u.risks...)
		return
	}
	if d.noteRisks(u.risks) {
		d.leaveOut(u.listeners)
	}
}

// Looser records that the result may serve clients or requests that the original refuses. The text names that risk. Within [Draft.Server]
// it concerns that server, so it must be called again for each server that shares the directive. Outside, it concerns all listeners.
func (d *Draft) Looser(at Place, format string, args ...any) {
	d.current.risks = append(d.current.risks, risk{at, fmt.Sprintf(format, args...)})
}

// noteRisks adds a note for each risk, and reports whether the operator has not accepted one of them.
func (d *Draft) noteRisks(risks []risk) (refused bool) {
	for _, r := range risks {
		if d.isAccepted(d.accept, r.at) {
			d.add(r.at, Looser, fmt.Sprintf("%s. It is imported because of --%s", r.text, AcceptFlag))
			continue
		}
		refused = true
		d.add(r.at, Looser, fmt.Sprintf("%s. The listener is left out; to import it with this risk, add %s", r.text, d.flagFor(AcceptFlag, r.at)))
	}
	return refused
}

// flagFor returns --flag=FILE:LINE, quoted for a shell, because the name of a file can contain spaces.
func (d *Draft) flagFor(flag string, at Place) string {
	return "--" + flag + "=" + shellword.Quote(d.Origin(at))
}

// isAccepted reports whether accepted has the FILE:LINE of at. FILE may be relative, as in the comments of the generated YAML, or spelled
// as in the printed notes.
func (d *Draft) isAccepted(accepted []string, at Place) bool {
	return slices.ContainsFunc(accepted, func(item string) bool {
		return item == AcceptAll || item == d.Origin(at) || filepath.Clean(item) == filepath.Clean(at.String())
	})
}

func (d *Draft) leaveOut(listeners []string) {
	for _, name := range listeners {
		d.leftOut = append(d.leftOut, d.Config.Listeners[name].Bind...)
		delete(d.Config.Listeners, name)
		d.dropComments("listeners." + name)
	}
}

// applyGlobalRisks applies the risks that concern all listeners, and removes the upstreams of listeners that were left out.
func (d *Draft) applyGlobalRisks() {
	if d.Empty() {
		d.unexposedRisks = append(d.unexposedRisks, d.current.risks...)
	} else if d.noteRisks(d.current.risks) {
		d.leaveOut(slices.Sorted(maps.Keys(d.Config.Listeners)))
	}
	for _, r := range d.unexposedRisks {
		sameLine := func(n Note) bool { return n.Severity == Looser && n.File == r.at.File && n.Line == r.at.Line }
		if !slices.ContainsFunc(d.notes, sameLine) {
			d.Detail(r.at, "it has no effect on the imported listeners")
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
