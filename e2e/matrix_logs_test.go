package e2e

import (
	"cmp"
	"fmt"

	"github.com/mqedge/mqedge/internal/test/must"
)

// recordCounter counts the refusals of a client with a reason. An empty client or reason stands for any.
type recordCounter func(client, reason string) int

func (r *rig) accessLogged(client, reason string) (n int) {
	for _, line := range records(r.t, r.stdout.String()) {
		if line["error"] != nil && (client == "" || clientIn(line) == client) && (reason == "" || line["reason"] == reason) {
			n++
		}
	}
	return n
}

func clientIn(line record) any {
	return cmp.Or(line["forwarded_addr"], line["proxy_protocol_addr"], line["remote_addr"])
}

func (r *rig) refusalsListed(client, reason string) (n int) {
	type entry struct {
		Address, Reason string
		Count           int
	}
	for _, e := range fetch[struct{ Refused []entry }](r.edge, "/api/v1/refused").Refused {
		if (client == "" || e.Address == client) && (reason == "" || e.Reason == reason) {
			n += e.Count
		}
	}
	return n
}

func (r *rig) awaitRecord(count recordCounter, client, reason string, want int) {
	r.t.Helper()
	eventually(r.t, func() string {
		if got := count(client, reason); got != want {
			return fmt.Sprintf("%d records of client %q with reason %q, want %d; the access log:\n%s", got, client, reason, want, r.stdout.String())
		}
		return ""
	})
}

// checkRefusalsAreRecorded checks that each refusal is recorded once.
func (r *rig) checkRefusalsAreRecorded(count recordCounter) {
	r.mustRefuse(bob, r.denied)
	r.awaitRecord(count, bob, "denied", 1)
	for _, m := range r.mistakes {
		r.t.Log("sending", m.name)
		before := count("", m.reason)
		r.send(carol, m.input)
		r.awaitRecord(count, "", m.reason, before+1)
	}
}

func accessLogLines(r *rig) {
	r.start(setup{listener: "deny: [" + bob + "]"})
	p := r.mustServe(alice, reply)
	must.Succeed(r.t, p.ask(reply))
	p.Close()
	client, want := alice, 1
	if r.key == "http" {
		want = 2 // a line for each request
	} else if r.key == "grpc" && r.forwarded() {
		client = balancerIP // served calls have one line for their connection
	}
	eventually(r.t, func() string {
		n := 0
		for _, line := range records(r.t, r.stdout.String()) {
			if line["listener"] == "front" && clientIn(line) == client && line["status"] == 200.0 {
				n++
			}
		}
		if n != want {
			return fmt.Sprintf("%d lines with status 200 for %s, want %d:\n%s", n, client, want, r.stdout.String())
		}
		return ""
	})
	r.checkRefusalsAreRecorded(r.accessLogged)
}

func refusedList(r *rig) {
	r.start(setup{listener: "deny: [" + bob + "]"})
	r.mustServe(alice, reply)
	r.checkRefusalsAreRecorded(r.refusalsListed)
	if n := r.refusalsListed(alice, ""); n != 0 {
		r.t.Errorf("a client that was served is listed %d times", n)
	}
	if out, errs, _ := run(r.t, "refused", "--admin", r.admin); !containsAll(out, []string{bob, "denied"}) {
		r.t.Errorf("mqedge refused does not show the denied client:\n%s%s", out, errs)
	}
}
