package demo

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// servePlayground lets the devices publish until ctx ends, so that the user can experiment. Nothing is checked meanwhile.
func (d *demo) servePlayground(ctx context.Context) {
	d.fleet.publishingPaused.Store(false)
	// The commands are not part of the table, which cuts off long lines, and whose updates may clear a selection.
	d.screen.print(
		summaryOf(d.promises.beforeShutdown()),
		"",
		"The playground is open until Ctrl-C. Try the dashboard, or in another terminal:",
		d.subscriberCommand(),
		d.adminCommand("status"),
		d.adminCommand("drain "+nodeName(0)+" --wait"),
		d.adminCommand("enable "+nodeName(0)),
		d.adminCommand("rebalance "+upstreamName),
	)
	beat.Wake(d.changed)
	stopDisplay := d.display(view.shortLines, 30*time.Second)
	defer stopDisplay()
	<-ctx.Done()
}
