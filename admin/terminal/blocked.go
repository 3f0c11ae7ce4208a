package terminal

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/mqedge/mqedge/admin"
)

// RenderBlocked writes the clients that are kept out as a table, as [RenderConnections] does.
func RenderBlocked(w io.Writer, list []admin.Block, now time.Time, width int) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, "no client is blocked")
		return err
	}
	p := page{width: cmp.Or(max(width, 0), 1<<20)}
	rows := []row{{cells: []string{"CLIENT ID", ">ENDS IN", "SET BY"}}}
	for _, b := range list {
		by := orDash(b.By)
		if b.Local {
			by += ", on this edge only"
		}
		rows = append(rows, row{cells: []string{keepEnd(visible(b.ClientID), widestClientID), age(b.Until.Sub(now)), by}})
	}
	p.table(rows)
	return p.write(w)
}
