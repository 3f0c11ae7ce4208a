package configs

import (
	"cmp"
	"fmt"
	"slices"
)

// listen is an address that mqedge listens on.
type listen struct {
	path    string
	text    string
	address hostPort
}

// checkBindConflicts finds addresses that conflict with an earlier one in the file.
func (c *checker) checkBindConflicts() {
	var all []listen
	add := func(path, text string) {
		address, err := splitAddress(text)
		if err == nil && !c.failed(path) {
			all = append(all, listen{path, text, address})
		}
	}
	for _, name := range sorted(c.cfg.Listeners) {
		for i, text := range c.cfg.Listeners[name].Bind {
			add(fmt.Sprintf("%s.bind[%d]", namePath("listeners", name), i), text)
		}
		c.checkFreebind(c.cfg.Listeners[name], namePath("listeners", name))
	}
	add("admin.bind", c.cfg.Admin.Bind)
	if c.cfg.Gossip != nil {
		add("gossip.bind", c.cfg.Gossip.Bind)
	}
	slices.SortStableFunc(all, func(a, b listen) int {
		at, _ := c.place(a.path)
		bt, _ := c.place(b.path)
		return cmp.Or(cmp.Compare(at.line, bt.line), cmp.Compare(at.column, bt.column))
	})

	c.listens = map[int][]listen{}
	for _, later := range all {
		port := later.address.port
		for _, earlier := range c.listens[port] {
			if later.address.overlaps(earlier.address) {
				c.reportConflict(later, earlier)
				break
			}
		}
		c.listens[port] = append(c.listens[port], later)
	}
}

// checkFreebind warns if the key has no effect.
func (c *checker) checkFreebind(l *Listener, path string) {
	specific := func(text string) bool {
		address, err := splitAddress(text)
		return err != nil || address.host != "" && !address.ip.IsUnspecified()
	}
	if l.Freebind && len(l.Bind) > 0 && !slices.ContainsFunc(l.Bind, specific) {
		c.warnf(path+".freebind", "has no effect, because %s already covers addresses that the host gets later: "+
			"remove freebind, or bind to the shared address", l.Bind[0])
	}
}

func (c *checker) reportConflict(later, earlier listen) {
	if _, written := c.at["admin.bind"]; !written && earlier.path == "admin.bind" {
		c.errorf(later.path, "%s conflicts with the default of admin.bind (%s): choose another port, or set admin.bind (\"\" turns it off)",
			later.text, earlier.text)
		return
	}
	at, path := c.place(earlier.path)
	c.errorf(later.path, "%s conflicts with %s on line %d (%s): choose another port", later.text, path, at.line, earlier.text)
}
