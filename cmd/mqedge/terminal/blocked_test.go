package terminal

import (
	"bytes"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
)

func TestBlockedClientsAreATable(t *testing.T) {
	list := []admin.Block{{ClientID: "dev-7", Until: noon.Add(90 * time.Minute), By: "edge-1"}, {ClientID: "\xff", Until: noon.Add(time.Second), By: "edge-2", Local: true}}
	var table bytes.Buffer
	if err := RenderBlocked(&table, list, noon, 80); err != nil {
		t.Error(err)
	}
	want := "CLIENT ID  ENDS IN  SET BY\ndev-7        1h30m  edge-1\n\\xff            1s  edge-2, on this edge only\n"
	if table.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &table, want)
	}
}
