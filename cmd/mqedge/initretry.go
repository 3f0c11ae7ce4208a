package main

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

// If something prevents the delivery check, such as a missing login, init still writes its files and says what to correct. The operator
// cannot simply repeat init afterwards, because it never overwrites a file. So the advice is an init --from, which extends the file.

// anonymousCheckAdvice leaves the key to the operator, because init --from adds a delivery check only with a login, or for fast failover.
const anonymousCheckAdvice = "Once the nodes form one cluster, write delivery: {} under health, or remove the # before that line."

// noteRetry is a [survey.Options.AdviseRetry]. The advice itself comes later in the report, because it refers to the written files.
func (r *initReport) noteRetry(login survey.Login) { r.retry = &login }

// adviseRetryOfNewFile says how to get the delivery check into the file that init has just written.
func (r *initReport) adviseRetryOfNewFile() {
	if r.retry == nil {
		return
	}
	const lack = initFile + " has no delivery check yet, which rolling-restart needs. "
	if !r.retry.IsAnonymous() {
		r.advise(lack+"Prepare EMQX and the password file as described above, and then run:", r.retryCommand(initFile))
		return
	}
	r.advise(lack + anonymousCheckAdvice)
	if len(r.retryFlags) > 0 {
		r.advise("Then add the remaining settings:", r.retryCommand(initFile))
	}
}

// adviseRetry says how to ask the nodes again. A copy that has not replaced its original yet would be in the way.
func (x *initFrom) adviseRetry(added additions) {
	r := &x.report
	if r.retry == nil {
		return
	}
	first := "Correct what is described above"
	if len(added.outputs) > 0 {
		first = "Apply these changes, correct what is described above"
	}
	r.say("\nThe delivery check does not work yet. %s, and then run:\n%s", first, r.retryCommand(x.file))
	if r.retry.IsAnonymous() {
		r.say("That command does not add a check without a login. %s", anonymousCheckAdvice)
	}
}

// retryCommand returns an indented init --from that asks the nodes of a file again.
func (r *initReport) retryCommand(file string) string {
	program := "mqedge init"
	if configs.InImage() {
		program = initInImage
	}
	arguments := slices.Concat([]string{"--from", file}, r.retryFlags, r.retry.Flags())
	return "  " + program + " " + shellWords(arguments)
}
