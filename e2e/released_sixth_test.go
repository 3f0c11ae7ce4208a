package e2e

import "testing"

// These tests cover forced moves, whose formats the sixth release has added. Each format is written by either version and read by the
// other. That release has also added the handover between containers, which is tested in replace_container_linux_test.go.

// inBothOrdersSinceTheSixth runs a test in both orders with each release that has these formats.
func inBothOrdersSinceTheSixth(t *testing.T, test func(t *testing.T, first, second string)) {
	withReleases(t, func(t *testing.T, r release) { r.inBothOrders(t, test) }, sixthRelease)
}

func TestCompatAnEdgeOfAnotherVersionCancelsAndForcesADrain(t *testing.T) {
	inBothOrdersSinceTheSixth(t, pausedDrainIsCanceledAndForced)
}

func TestCompatAnEdgeOfAnotherVersionCancelsAndForcesARebalance(t *testing.T) {
	inBothOrdersSinceTheSixth(t, pausedRebalanceIsCanceledAndForced)
}

func TestCompatAForcedDrainContinuesAfterAHandover(t *testing.T) {
	inBothOrdersSinceTheSixth(t, forcedDrainContinues)
}

func TestCompatAForcedRebalanceContinuesAfterAHandover(t *testing.T) {
	inBothOrdersSinceTheSixth(t, func(t *testing.T, first, second string) {
		e := startUpgradableWith(t, first, mqttTo("emqx", upstreamWithRefusingNode(t)))
		fillNodeA(t, e.edge)
		e.command("rebalance", "emqx", "--force", "--over", "5s")
		e.upgradeTo(second)
		awaitHalfOnNodeA(t, e.edge)
	})
}

func TestCompatAForcedShareContinuesAfterAHandover(t *testing.T) {
	inBothOrdersSinceTheSixth(t, func(t *testing.T, first, second string) {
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
