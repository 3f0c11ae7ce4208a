package problems

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/logins"
)

func TestFailingClientsAreCountedWithTheirAddresses(t *testing.T) {
	var log logins.Log
	var judge logins.Judge
	now := time.Now()
	for n := range uint64(100) {
		log.Fail(logins.Attempt{Client: logins.Client{Name: 10 + n, Address: 1 + n%2}, Failure: &logins.Failure{Reason: "upstream_declined"}}, now)
	}
	troubled := judge.Update(map[string]logins.Report{"mqtt": log.Report(now)}, map[logins.Subject]int{{Listener: "mqtt"}: 0}, now)
	if len(troubled) != 1 || describeFailing(troubled[0]) != "100 clients cannot log in from 2 addresses" {
		t.Errorf("got %+v", troubled)
	}
}
