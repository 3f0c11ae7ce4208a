package limits

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/proxy/budget"
)

func TestAContainerNeedsCapacityForTheOpenConnections(t *testing.T) {
	l := New(Options{Budget: budget.New(), Connections: func() (uint64, int) { return 0, 0 }})
	l.files.kernel = func() int { return 500 }
	for want, lower := range map[string]func(*Capacity){
		"--memory from 8.0 MiB":    func(c *Capacity) { c.Memory = 8 << 20 },
		"GOMEMLIMIT from 8.0 MiB":  func(c *Capacity) { c.GoMemory = 8 << 20 },
		"--ulimit nofile from 510": func(c *Capacity) { c.Files = 510 },
	} {
		c := ReadCapacity()
		lower(&c)
		if err := l.FitsContainer(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := l.FitsContainer(Capacity{Memory: 2 << 30, GoMemory: 2 << 30, Files: 1000}); err != nil {
		t.Errorf("with lower limits that suffice: %v", err)
	}
	l.files.kernel = fileLimit
	if err := l.FitsContainer(ReadCapacity()); err != nil {
		t.Errorf("a full process cannot be replaced by one with the same limits: %v", err)
	}
}
