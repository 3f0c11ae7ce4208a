package main

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

// The delivery check sends test messages between the nodes. If something prevents that check, such as a missing login, init still writes
// its files and says what to correct. The operator cannot simply repeat init afterwards, because it never overwrites a file. So the advice
// is an init --from, which extends the file.

// anonymousCheckAdvice tells the operator to edit the file manually, because init --from adds a delivery check only with a login, or for
// fast failover.
const anonymousCheckAdvice = "Once the nodes form one cluster, write delivery: {} under health, or remove the # before that line."

// recordRetry is the callback [survey.Options.AdviseRetry]. The advice is printed later, because it refers to the written files.
func (r *initReport) recordRetry(login survey.Login) { r.retryLogin = &login }

// adviseRetryOfNewFile says how to get the delivery check into the file that init has just written.
func (r *initReport) adviseRetryOfNewFile() {
	if r.retryLogin == nil {
		return
	}
	const lack = initFile + " has no delivery check yet, which rolling-restart needs. "
	if !r.retryLogin.IsAnonymous() {
		r.advise(lack+"Prepare EMQX and the password file as described above, and then run:", r.retryCommand(initFile))
		return
	}
	r.advise(lack + anonymousCheckAdvice)
	if len(r.retryFlags) > 0 {
		r.advise("Then add the remaining settings:", r.retryCommand(initFile))
	}
}

// adviseRetry says how to repeat init --from. The operator must first apply this run's FILE.new, because init would refuse to overwrite it.
func (x *initFrom) adviseRetry(added additions, discovers bool) {
	r := &x.report
	if advice := r.liveMoveAdvice(x.file, discovers); advice != "" {
		if len(added.outputs) > 0 {
			advice = "Apply these changes first. " + advice
		}
		r.say("\n%s", advice)
	}
	if r.retryLogin == nil {
		return
	}
	first := "Correct what is described above"
	if len(added.outputs) > 0 {
		first = "Apply these changes, correct what is described above"
	}
	r.say("\nThe delivery check does not work yet. %s, and then run:\n%s", first, r.retryCommand(x.file))
	if r.retryLogin.IsAnonymous() {
		r.say("That command does not add a check without a login. %s", anonymousCheckAdvice)
	}
}

// retryCommand returns an indented init --from that probes the nodes of a file again.
func (r *initReport) retryCommand(file string) string {
	return "  " + initFromCommand(file, slices.Concat(r.retryFlags, r.retryLogin.Flags()))
}

func initFromCommand(file string, flags []string) string {
	program := "mqedge init"
	if configs.InImage() {
		program = initInImage
	}
	return program + " " + shellWords(slices.Concat([]string{"--from", file}, flags))
}
