package starter

import "strings"

// Section is a part of the recommended files that can be added to another file.
type Section struct {
	Body    string // The lines below its key, without their common indentation.
	Comment string // The comment beside its key.
}

// GossipSection returns the gossip section of an edge.
func (s Setup) GossipSection() Section { return sectionOf(string(s.render("edge gossip"))) }

// DockerSection returns the section gossip.docker.
func (s Setup) DockerSection() Section { return sectionOf(string(s.render("docker"))) }

// HookListenerSection returns the listener that EMQX calls.
func (s Setup) HookListenerSection() Section { return sectionOf(string(s.render("hook listener"))) }

// HookUpstreamSection returns the upstream of the hook servers.
func (s Setup) HookUpstreamSection() Section { return sectionOf(string(s.render("hook upstream"))) }

func sectionOf(text string) (section Section) {
	key, body, _ := strings.Cut(strings.TrimSpace(text), "\n")
	_, section.Comment, _ = strings.Cut(key, "# ")
	indentation := strings.TrimSuffix(body, strings.TrimLeft(body, " "))
	section.Body = strings.ReplaceAll("\n"+body, "\n"+indentation, "\n")[1:] + "\n"
	return section
}
