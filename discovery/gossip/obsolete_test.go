package gossip

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestMembersThatNeverKnewACrashedProcessDropWhatItsSuccessorLacks(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		witness := m.start(t, Options{Name: "witness"})
		crashed := m.start(t, Options{Name: "edge", Join: join(witness)})
		announce(t, crashed, at("emqx", "10.0.0.1:1883", "10.0.0.2:1883")...)
		sees(t, witness, "emqx", "10.0.0.1:1883", "10.0.0.2:1883")
		crashed.kill()
		sees(t, witness, "emqx", "10.0.0.1:1883 suspected", "10.0.0.2:1883 suspected")
		between := m.start(t, Options{Name: "between", Join: join(witness)})
		sees(t, between, "emqx", "10.0.0.1:1883 suspected", "10.0.0.2:1883 suspected")

		again := m.start(t, Options{Name: "edge", Bind: crashed.Addr().String(), Join: join(witness)})
		sees(t, again, "emqx", "10.0.0.1:1883 suspected", "10.0.0.2:1883 suspected")
		announce(t, again, at("emqx", "10.0.0.1:1883", "10.0.0.3:1883")...)

		for _, n := range []*running{witness, again, between} {
			testwait.For(t, func() string {
				n.Works("emqx", "10.0.0.2:1883") // An endpoint that works never expires.
				if got, want := fmt.Sprint(known(n, "emqx")), "[10.0.0.1:1883 10.0.0.2:1883 left 10.0.0.3:1883]"; got != want {
					return fmt.Sprintf("%s sees %s, want %s", n.name, got, want)
				}
				return ""
			})
		}
	})
}
