package docker

import "time"

// State is the state of the connection to the Engine.
type State struct {
	Connected bool
	Error     string // why it is not connected; "" before the first attempt
	Since     time.Time
}

// report is what was last logged about a container.
type report struct {
	text      string
	endpoints bool // it had endpoints
	impaired  bool
	warned    bool
}

// State returns the state of the connection to the Engine.
func (a *Agent) State() State {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state
}

// Socket returns Options.Socket.
func (a *Agent) Socket() string { return a.o.Socket }

// report logs changes of a container.
func (a *Agent) report(c Container) {
	before := a.reported[c.ID]
	now := report{text: c.summary(), endpoints: len(c.Endpoints) > 0, impaired: c.Impairment != "", warned: true}
	if before.text == now.text {
		return
	}
	a.reported[c.ID] = now
	switch {
	case c.Wrong:
		a.log.Warn("container cannot be announced", "container", c.Name, "reason", c.Reason)
	case before.endpoints && !now.endpoints:
		a.log.Info("container is no longer announced", "container", c.Name, "reason", c.Reason)
	case now.endpoints && now.impaired:
		a.log.Warn("container is not healthy; it keeps its clients, and new ones avoid it", "container", c.Name, "reason", c.Reason)
	case before.endpoints && before.impaired:
		a.log.Info("container is healthy again", "container", c.Name)
	default:
		for _, o := range c.Endpoints {
			a.log.Info("found an endpoint in a container", "container", c.Name, "service", o.Service, "address", o.Addr, "check", o.Check.Type)
		}
	}
	for _, w := range c.Warnings {
		if before.warned {
			break
		}
		a.log.Warn("container: "+w, "container", c.Name)
	}
}

func (a *Agent) connected() {
	a.mu.Lock()
	a.state = State{Connected: true, Since: time.Now()}
	a.mu.Unlock()
	if a.disconnectLogged {
		a.log.Info("the Docker Engine answers again", "socket", a.o.Socket)
	}
	a.disconnectLogged = false
}

// disconnected logs a warning once, until the Engine has answered again.
func (a *Agent) disconnected(err error) {
	a.mu.Lock()
	if a.state.Connected || a.state.Since.IsZero() {
		a.state.Since = time.Now()
	}
	a.state.Connected, a.state.Error = false, err.Error()
	a.mu.Unlock()
	if a.disconnectLogged {
		a.log.Debug("the Docker Engine does not answer", "socket", a.o.Socket, "error", err)
		return
	}
	a.disconnectLogged = true
	a.log.Warn("the Docker Engine does not answer; its containers stay announced", "socket", a.o.Socket, "error", err)
}
