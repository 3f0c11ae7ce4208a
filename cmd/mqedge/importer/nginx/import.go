package nginx

import (
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// Import converts an nginx configuration to one of mqedge. It fails if the file or an included one cannot be read, if it is not an nginx
// configuration, or if it contains nothing that mqedge can use.
func Import(file string, o convert.Options) (*convert.Result, error) {
	root, err := parse(file)
	if err != nil {
		return nil, err
	}
	draft, err := convert.NewDraft(root.file, o)
	if err != nil {
		return nil, err
	}
	im := importer{
		Draft: draft, protocol: o.Protocol, forImage: o.ForImage,
		blocks: map[string]*directive{}, targets: map[*directive]*target{}, made: map[string]string{}, variables: map[string]*definition{}, redirecting: map[string]bool{},
		outer: map[*directive][]*directive{}, audited: map[*directive]bool{}, sockets: map[string][]socket{}, dualStack: map[string]bool{},
		members: map[*directive]convert.Stream{}, zoneLimits: map[*directive][]zoneLimit{}, limitsOf: map[*configs.Listener][]zoneLimit{},
	}
	streams, https := root.named("stream"), root.named("http")
	for _, block := range slices.Concat(streams, https) {
		im.readSockets(block)
	}
	im.errorLog(root, streams)
	im.noteRenewals(root)
	for _, stream := range streams {
		im.stream(stream)
		im.account(stream)
	}
	for _, http := range https {
		im.http(http)
		im.account(http)
	}
	for _, mail := range root.named("mail") {
		im.account(mail)
	}
	im.noteSharedZones()
	im.accessLog(streams)
	im.noteUnread(root)
	im.noteLists(root)
	result := im.Finish(file, "nginx", "nginx.conf:12")
	if im.Empty() && result.LostBrokers == nil {
		return result, nothing(file, streams, result.Notes)
	}
	return result, nil
}

func nothing(file string, streams []*directive, notes []convert.Note) error {
	switch {
	case len(notes) > 0 && len(streams) > 0:
		return fmt.Errorf("%s: %w: no server in stream {} could be imported", file, convert.ErrNothing)
	case len(streams) > 0:
		return fmt.Errorf("%s: %w: stream {} has no server", file, convert.ErrNothing)
	}
	return fmt.Errorf("%s: %w: the file has no stream {} block, and no server in http {} that mqedge can replace as a whole",
		file, convert.ErrNothing)
}

// importer collects the result.
type importer struct {
	*convert.Draft
	protocol string
	forImage bool

	blocks    map[string]*directive  // upstreams of the current stream block, by name
	targets   map[*directive]*target // by upstream
	made      map[string]string      // names of upstreams, by their content
	scripts   []*directive           // js_set directives of the current stream block
	variables map[string]*definition // that map, geo and split_clients of the current stream block set

	behind, direct int // listeners for which nginx takes $remote_addr from PROXY headers, and others

	outer     map[*directive][]*directive   // See inheritable.
	audited   map[*directive]bool           // What is in the scope of an imported server.
	sockets   map[string][]socket           // The addresses of all servers, by port.
	dualStack map[string]bool               // The addresses with ipv6only=off.
	members   map[*directive]convert.Stream // The names and ports of upstreams.

	zoneLimits map[*directive][]zoneLimit        // The imported limits of each server or location.
	limitsOf   map[*configs.Listener][]zoneLimit // The imported limits of each listener that proxies clients.

	redirecting map[string]bool // addresses whose clients are redirected to https

	sites map[*directive]*site // by server of the current http block
	at    map[string][]*site   // by address

	secure, headed map[string]bool // addresses in http that some server has ssl or proxy_protocol for
	done           map[string]bool // addresses in http whose sites have a listener, or cannot have one
}

// wrapFragment puts the content of a file that is meant to be included in stream or http into such a block.
func (d *directive) wrapFragment() {
	block := &directive{name: "http", file: d.file, line: 1, parent: d, block: d.block, implied: true}
	switch servers := d.named("server"); {
	case has(d, "stream") || has(d, "http"):
		return
	case slices.ContainsFunc(servers, func(s *directive) bool { return has(s, "proxy_pass") }):
		block.name = "stream"
	case !slices.ContainsFunc(servers, func(s *directive) bool { return has(s, "location") }):
		return
	}
	for _, child := range block.block {
		child.parent = block
	}
	for _, in := range d.inclusions {
		in.by.parent = block
	}
	d.block, d.index = []*directive{block}, nil
}

func (im *importer) stream(stream *directive) {
	im.readUpstreams(stream)
	im.readScripts(stream)
	im.readVariables(stream)
	im.replaceConstants(stream)
	for _, s := range stream.named("server") {
		im.Server(func() { im.server(s) })
	}
	im.noteUnused(stream)
}

// readUpstreams records the upstreams of a block by name.
func (im *importer) readUpstreams(block *directive) {
	clear(im.blocks)
	for _, u := range block.named("upstream") {
		switch {
		case len(u.args) != 1 || u.block == nil:
			// The audit reports it.
		case im.blocks[u.args[0]] != nil:
			im.blocks[u.args[0]].risk("nginx does not allow two upstreams with this name, and the one on line %d is not imported", u.line)
		default:
			im.blocks[u.args[0]] = u
		}
	}
}

// readScripts records which variables are set by scripts.
func (im *importer) readScripts(block *directive) {
	im.scripts = nil
	for _, d := range block.block {
		if d.name == "js_set" {
			im.scripts = append(im.scripts, d)
		}
		for _, child := range d.block {
			if d.name == "server" && child.name == "js_set" {
				im.scripts = append(im.scripts, child)
			}
		}
	}
}
