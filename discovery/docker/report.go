package docker

import "time"

// State is the state of the connection to the Engine.
type State struct {
	Connected bool
	Error     string // why it is not connected; "" before the first attempt
	Since     time.Time
}

// logState is what was last logged about a container.
type logState struct {
	key            string
	hasEndpoints   bool
	impaired       bool
	warningsLogged bool // Warnings are logged only the first time that a container is logged.
}

// State returns the state of the connection to the Engine.
func (a *Agent) State() State {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state
}

// Socket returns Options.Socket.
func (a *Agent) Socket() string { return a.o.Socket }

func (a *Agent) logChanges(c Container) {
	before := a.logged[c.ID]
	now := logState{key: c.logKey(), hasEndpoints: len(c.Endpoints) > 0, impaired: c.Impairment != "", warningsLogged: true}
	if before.key == now.key {
		return
	}
	a.logged[c.ID] = now
	switch {
	case c.Wrong:
		a.log.Warn("container cannot be announced", "container", c.Name, "reason", c.Reason)
	case before.hasEndpoints && !now.hasEndpoints:
		a.log.Info("container is no longer announced", "container", c.Name, "reason", c.Reason)
	case now.hasEndpoints && now.impaired:
		a.log.Warn("container is not healthy; it keeps its clients, and new ones avoid it", "container", c.Name, "reason", c.Reason)
	case before.hasEndpoints && before.impaired:
		a.log.Info("container is healthy again", "container", c.Name)
	default:
		for _, e := range c.Endpoints {
			a.log.Info("found an endpoint in a container", "container", c.Name, "service", e.Service, "address", e.Addr, "check", e.Check.Type)
		}
	}
	for _, w := range c.Warnings {
		if before.warningsLogged {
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
