package main

import (
	"maps"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
)

const needsDeliveryCheck = "it needs a working delivery check between several nodes"

// adviseFastFailover says what has become of --fast-failover in a new file.
func (r *initReport) adviseFastFailover(s starter.Setup) {
	const noEffect = "--fast-failover has no effect: " + needsDeliveryCheck
	switch {
	case s.FastFailover:
		r.adviseTickTime()
	case r.retryLogin != nil:
		r.advise(noEffect + ". The init --from below adds it.")
	default:
		r.advise(noEffect+". Once the file has one, run:", "  mqedge init --from "+initFile+" --fast-failover")
	}
}

// adviseFastFailover says what has become of --fast-failover in the upstreams of an existing file.
func (x *initFrom) adviseFastFailover(recommended map[string]survey.Settings) {
	if len(recommended) == 0 {
		x.report.say("--fast-failover has no effect: %s", needsDeliveryCheck)
	}
	isUsed := false
	for _, upstream := range slices.Sorted(maps.Keys(recommended)) {
		if recommended[upstream].FastFailover {
			isUsed = true
		} else {
			x.report.say("--fast-failover has no effect on upstream %s: %s", upstream, needsDeliveryCheck)
		}
	}
	if isUsed {
		x.report.adviseTickTime()
	}
}

func (r *initReport) adviseTickTime() {
	r.advise("Fast failover needs this setting on every EMQX node. Restart them one after the other:",
		"  node.dist_net_ticktime = "+starter.TickTime+"    # in a container: -e EMQX_NODE__DIST_NET_TICKTIME="+starter.TickTime,
		"For EMQX 4, write "+starter.TickSeconds+" without the unit. From EMQX 6.2 on, this is the default, and no restart is needed.",
		"A pause of more than 40 s can then split the cluster. First read \"Fast failover\" in docs/guides/emqx-nodes.md.")
}
