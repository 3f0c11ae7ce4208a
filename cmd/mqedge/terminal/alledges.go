package terminal

import (
	"io"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
)

// RenderDeviceSearch writes the connections and the merged history of a client id. It names the edges that they come from, because others
// may have given no data. The width is as for [RenderDeviceHistory].
func RenderDeviceSearch(w io.Writer, s admin.DeviceSearch, now time.Time, width int) error {
	var edges []string
	for _, e := range s.Edges {
		if gaveData := !e.Since.IsZero(); gaveData {
			edges = append(edges, e.Edge)
		}
	}
	if len(edges) == 0 {
		return nil
	}
	if s.Total > 0 {
		if err := RenderConnections(w, admin.ConnectionList{Total: s.Total, Connections: s.Connections}, now, width); err != nil {
			return err
		}
		if _, err := io.WriteString(w, "\n"); err != nil {
			return err
		}
	}
	names := strings.Join(edges, ", ")
	return historySource{edges: names, subject: "The history on " + names}.render(w, &s.History, now, width)
}

// MissingEdges returns a sentence for each edge whose data a search lacks. The sentences are not yet safe for a terminal.
func MissingEdges(s admin.DeviceSearch) (sentences []string) {
	for _, e := range s.Edges {
		switch {
		case e.State == maintenance.Complete:
		case e.Since.IsZero():
			sentences = append(sentences, e.Edge+" gave no data: "+e.Reason)
		default:
			sentences = append(sentences, e.Edge+" may have more data: "+e.Reason)
		}
	}
	return sentences
}
