package e2e

import "testing"

func TestCompatAnEdgeOfAnotherVersionCancelsAndForcesADrain(t *testing.T) {
	releases.with(forcedMoves).inBothOrders(t, pausedDrainIsCanceledAndForced)
}

func TestCompatAnEdgeOfAnotherVersionCancelsAndForcesARebalance(t *testing.T) {
	releases.with(forcedMoves).inBothOrders(t, pausedRebalanceIsCanceledAndForced)
}

func TestCompatAForcedDrainContinuesAfterAHandover(t *testing.T) {
	releases.with(forcedMoves).inBothOrders(t, forcedDrainContinues)
}

func TestCompatAForcedRebalanceContinuesAfterAHandover(t *testing.T) {
	releases.with(forcedMoves).inBothOrders(t, func(t *testing.T, first, second string) {
		e := startUpgradableWith(t, first, mqttTo("emqx", upstreamWithRefusingNode(t)))
		fillNodeA(t, e.edge)
		e.command("rebalance", "emqx", "--force", "--over", "5s")
		e.upgradeTo(second)
		awaitHalfOnNodeA(t, e.edge)
	})
}

func TestCompatAForcedShareContinuesAfterAHandover(t *testing.T) {
	releases.with(forcedMoves).inBothOrders(t, func(t *testing.T, first, second string) {
		dead := deadAddress(t)
		e := startUpgradableWith(t, first, "drain: {over: 5s}\n"+withShareOfDeadUpstream(t, dead))
		e.awaitState(dead, false, "check failed")
		crowd(t, e.edge, 4)
		e.command("route", "mqtt", "emqx", "100%")
		e.commandLine(e.awaitRemedy("no endpoint").Force)
		e.upgradeTo(second)
		e.awaitActive("mqtt", 0)
	})
}
