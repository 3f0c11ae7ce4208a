package terminal

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
)

// RenderBlocked writes the blocked clients and groups as a table, as [RenderConnections] does.
func RenderBlocked(w io.Writer, list []admin.Block, now time.Time, width int) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, "no client is blocked")
		return err
	}
	const unlimitedWidth = 1 << 20
	p := page{width: cmp.Or(max(width, 0), unlimitedWidth)}
	rows := []row{{cells: []string{"BLOCKED", ">ENDS IN", "SET BY", "KIND"}}} // ">" aligns a column to the right.
	for _, b := range list {
		by := orDash(b.By)
		if b.Local {
			by += ", on this edge only"
		}
		// A block has one parameter, such as client_id_prefix. KIND shows it as the command's flag: client-id-prefix.
		for parameter, values := range b.Filter().Query() {
			rows = append(rows, row{cells: []string{keepEnd(visible(values[0]), widestClientID), age(b.Until.Sub(now)), by, strings.ReplaceAll(parameter, "_", "-")}})
		}
	}
	if hasGroups := slices.ContainsFunc(list, func(b admin.Block) bool { return b.ClientID == "" }); !hasGroups {
		rows[0].cells[0] = "CLIENT ID"
		for i := range rows {
			rows[i].cells = rows[i].cells[:3]
		}
	}
	p.table(rows)
	return p.write(w)
}
