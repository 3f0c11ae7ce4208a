package admin_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
)

func followsAnUpgrade(t *testing.T, b *browser) {
	s := admintest.Busy()
	p, _ := watch(t, b, s, screen(1440, 900, false))
	p.until(`document.querySelector("#upgrade").hidden`)
	s.Upgraded(upgrade.Report{State: upgrade.Starting})
	p.says("Upgrading: the new process is starting")
	s.Upgraded(upgrade.Report{State: upgrade.HandingOver, Connections: 9950, Moved: 4200})
	p.says("Moving connections: 4,200 of 9,950")
	s.Upgraded(upgrade.Report{State: upgrade.Failed, Error: "exit status 7"})
	p.until(`document.querySelector("#upgrade").hidden`)
	s.Upgraded(upgrade.Report{State: upgrade.Done, Moved: 9950, Took: 1234 * time.Millisecond, Draining: 12, Reasons: map[string]int{"tls": 7, "connecting": 5}})
	p.until(`document.querySelector("#upgrade").textContent.match(/Upgraded \d+ s ago: 9,950 connections moved in 1.2 s, 12 draining/)`)
	p.says("could not move: 7 with an old TLS version")
	s.Locked(func() { s.Now.Successors = []container.Process{{Version: "1.2.3", Started: time.Now()}} })
	p.says("mqedge 1.2.3 is waiting in another container")
	for _, width := range []int64{1440, 360} {
		for _, colours := range []string{"light", "dark"} {
			p.do(screen(width, 900, width == 360), scheme(colours))
			p.picture(fmt.Sprintf("upgrade-%d-%s", width, colours))
		}
		if wide := value[int64](p, "document.documentElement.scrollWidth"); wide > width {
			t.Errorf("the page is %d wide on a screen of %d", wide, width)
		}
	}
	p.clean()
}
