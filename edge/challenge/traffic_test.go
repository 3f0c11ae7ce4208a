package challenge_test

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
)

// balanceByConnections lets the pool prefer the emptiest endpoint, as it does by default, and gives some endpoints 1,000 devices each.
func (s *site) balanceByConnections(busy ...string) {
	s.pool.Configure(balancer.Options{Policy: balancer.LeastConn})
	for _, addr := range busy {
		for range 1000 {
			s.pool.AdoptConnection(addr, "", "")
		}
	}
}

// logIn sends a client to the endpoint that the pool picks, and returns that endpoint. An admitted client stays connected.
func (s *site) logIn(admits func(addr string) bool) string {
	time.Sleep(time.Second)
	lease := must.Value(s.pool.Pick(balancer.PickInfo{}))(s.t)
	addr := lease.Addr()
	if admits(addr) {
		lease.LoginAccepted(0)
	} else {
		lease.LoginRefused(0)
		lease.Done(balancer.Served)
	}
	time.Sleep(time.Second)
	return addr
}

func everywhere(string) bool { return true }

func onlyAtB(addr string) bool { return addr == "b" }

func TestOneDeviceSufficesToWithholdAnEmptyNodeThatReturnsWithoutHooks(t *testing.T) {
	withSite(t, responses{refuses, refuses, refuses}, func(t *testing.T, s *site) {
		s.balanceByConnections("a", "c")
		s.restart("b", accepts)
		s.logIn(everywhere)
		s.wantWithheld("b")
	})
}

func TestWrongPasswordsDoNotHideANodeWithoutHooks(t *testing.T) {
	withSite(t, responses{refuses, refuses, refuses}, func(t *testing.T, s *site) {
		s.balanceByConnections("a", "c")
		s.restart("b", accepts)
		for range 100 {
			s.logIn(onlyAtB)
		}
		for range 8 {
			s.logIn(everywhere)
		}
		s.wantWithheld("b")
	})
}

func TestABrokenNodeAtASiteThatAdmitsEverybodyGetsFewDevices(t *testing.T) {
	withSite(t, responses{refuses, accepts}, func(t *testing.T, s *site) {
		s.balanceByConnections()
		const devices = 800
		refused := 0
		for range devices {
			if s.logIn(onlyAtB) != "b" {
				refused++
			}
		}
		s.wantWithheld()
		if refused > devices/7 {
			t.Errorf("refused devices = %d of %d, want about an eighth", refused, devices)
		}
	})
}

func TestThePolicyAloneBalancesUnlessAProofLacksALogin(t *testing.T) {
	for name, prepare := range map[string]func(*site){
		"a healthy site": func(*site) {},
		"the node has loaded its hooks": func(s *site) {
			s.restart("b", accepts)
			s.set("b", refuses)
			s.report(false)
		},
		"another node is a witness": func(s *site) {
			s.restart("c", accepts)
			s.admit("b")
		},
		"the policy has become use": func(s *site) {
			s.restart("b", accepts)
			s.Configure(nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, responses{refuses, refuses, refuses}, func(t *testing.T, s *site) {
				s.balanceByConnections("a")
				prepare(s)
				for range 16 {
					if s.logIn(everywhere) == "a" {
						t.Fatal("the busiest endpoint has got a device")
					}
				}
			})
		})
	}
}
