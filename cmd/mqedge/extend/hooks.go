package extend

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

// HookBind returns the address that EMQX is to call.
func (s *Site) HookBind() string { return s.setup.HookBind() }

// AddHooks plans the configuration with which mqedge balances EMQX's hook calls (ExHook): a gRPC listener, and an upstream of hook servers.
// It returns the final names, without [CopySuffix], of the files that get them.
//
// EMQX calls a loopback address, so an mqedge on each node's host must have that listener. If there are agents (the processes that announce
// their host's nodes by gossip), their files get it. Otherwise the edge's file does, and nodes on other hosts get a new file for a sidecar,
// an mqedge that only balances hook calls.
//
// Call [Site.AddDiscovery] first. If that has planned new agents, their files include the listener, and the existing files need none.
func (s *Site) AddHooks(isRemote func(address string) bool) (files []string, err error) {
	for _, f := range s.files() {
		if present := f.hookUpstreams(); len(present) > 0 {
			return nil, fmt.Errorf("%s already serves hooks: change the servers under %s", f.name, configs.Path("upstreams", present[0], "endpoints"))
		}
	}
	if hasNewAgents := len(s.created) > 0; !hasNewAgents {
		if files, err = s.addHooksToExistingFiles(isRemote); err != nil {
			return nil, err
		}
	}
	for _, created := range s.created {
		files = append(files, created.Name)
	}
	return files, nil
}

func (s *Site) addHooksToExistingFiles(isRemote func(address string) bool) (files []string, err error) {
	hasAgentFiles := len(s.agentFiles()) > 0
	if s.usesGossip() && !hasAgentFiles && !s.Config().Announces() {
		return nil, fmt.Errorf("the agents must serve the hooks, because they run beside the nodes: copy their file to %s", s.Path(starter.AgentName))
	}
	for _, f := range s.filesOfNodeHosts() {
		f.addHooks(s.setup)
		files = append(files, f.name)
	}
	if !hasAgentFiles && s.hasRemoteNodes(isRemote) {
		s.created = append(s.created, Output{Name: s.Path(starter.SidecarName), Content: string(s.setup.SidecarFile())})
	}
	return files, nil
}

func (s *Site) hasRemoteNodes(isRemote func(address string) bool) bool {
	return slices.ContainsFunc(s.brokerUpstreams(), func(name string) bool {
		u := s.Config().Upstreams[name]
		listsRemote := slices.ContainsFunc(u.Endpoints, func(e configs.Endpoint) bool { return isRemote(e.Address) })
		usesDNSOrKubernetes := u.UsesRegistry()
		return listsRemote || usesDNSOrKubernetes
	})
}

func (f *file) addHooks(setup starter.Setup) {
	name := "hooks"
	for number := 2; f.config.Listeners[name] != nil || f.config.Upstreams[name] != nil; number++ {
		name = fmt.Sprint("hooks", number)
	}
	f.setSection([]string{"listeners", name}, setup.HookListenerSection())
	f.set([]string{"listeners", name, "upstream"}, name, "")
	f.setSection(upstreamPath(name), setup.HookUpstreamSection())
}

// enableHideTakeovers sets exhook.hide_takeovers. When mqedge moves a connected client to another node (a live move), hook servers
// then see no disconnect.
func (f *file) enableHideTakeovers() {
	for _, name := range f.hookUpstreams() {
		if !f.config.Upstreams[name].ExHook.HideTakeovers {
			f.set(upstreamPath(name, "exhook", "hide_takeovers"), "true", "a live move must not make the device look offline")
		}
	}
}

func (f *file) hookUpstreams() []string {
	names := slices.Sorted(maps.Keys(f.config.Upstreams))
	return slices.DeleteFunc(names, func(name string) bool { return f.config.Upstreams[name].ExHook == nil })
}
