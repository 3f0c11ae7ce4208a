package nginx

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/configs/convert"
)

// Options of Import. The zero value works.
type Options struct {
	// Protocol is mqtt or tcp for all listeners. "" means that it is guessed from ports and names.
	Protocol string
}

// Import converts an nginx configuration to one of mqedge. It fails if the file or an included one cannot be read, if it is not an nginx
// configuration, or if it contains nothing that mqedge can use.
func Import(file string, o Options) (*convert.Result, error) {
	root, err := parse(file)
	if err != nil {
		return nil, err
	}
	draft, err := convert.NewDraft(root.file)
	if err != nil {
		return nil, err
	}
	im := importer{
		Draft: draft, protocol: o.Protocol,
		blocks: map[string]*directive{}, targets: map[*directive]*target{}, made: map[string]string{}, variables: map[string]*definition{}, redirecting: map[string]bool{},
	}
	streams := streamsOf(root)
	for _, stream := range streams {
		im.stream(stream)
	}
	for _, http := range httpsOf(root) {
		im.http(http)
	}
	im.accessLog(streams)
	im.errorLog(root, streams)
	im.noteUnread(root)
	im.leftovers(root)
	if im.Empty() {
		notes := im.Notes()
		return &convert.Result{Config: im.Config, Notes: notes}, nothing(file, streams, notes)
	}
	return im.Finish(file, "nginx", "nginx.conf:12"), nil
}

// ErrNothing is returned for a file that contains nothing for mqedge. The notes of the Result say why.
var ErrNothing = errors.New("there is nothing to import")

func nothing(file string, streams []*directive, notes []convert.Note) error {
	switch {
	case len(notes) > 0 && len(streams) > 0:
		return fmt.Errorf("%s: %w: no server of stream {} could be carried over", file, ErrNothing)
	case len(streams) > 0:
		return fmt.Errorf("%s: %w: stream {} has no server", file, ErrNothing)
	}
	return fmt.Errorf("%s: %w: it has no server that only passes clients on: no stream {} block, grpc_pass or proxy_pass that mqedge can replace", file, ErrNothing)
}

// importer collects the result.
type importer struct {
	*convert.Draft
	protocol string

	blocks    map[string]*directive  // upstreams of the current stream block, by name
	targets   map[*directive]*target // by upstream
	made      map[string]string      // names of upstreams, by their content
	scripts   []*directive           // js_set directives of the current stream block
	variables map[string]*definition // that map, geo and split_clients of the current stream block set

	behind, direct int // listeners for which nginx takes $remote_addr from PROXY headers, and others

	calls       bool // the current upstreams are in http
	webSockets  bool // the current upstream is for MQTT over WebSocket
	carriedHTTP bool // there is a listener for something in http

	redirecting map[string]bool // addresses whose clients are redirected to https

	sites map[*directive]*site // by server of the current http block
	at    map[string][]*site   // by address

	secure, headed map[string]bool // addresses in http that some server has ssl or proxy_protocol for
	done           map[string]bool // addresses in http whose sites have a listener, or cannot have one
}

// streamsOf returns the stream blocks. A file that is meant to be included in a stream block counts as one.
func streamsOf(root *directive) []*directive {
	return blocksOf(root, "stream", func(server *directive) bool { return has(server, "proxy_pass") })
}

// httpsOf returns the http blocks, in the same way.
func httpsOf(root *directive) []*directive {
	return blocksOf(root, "http", func(server *directive) bool { return len(locations(server)) > 0 })
}

func has(d *directive, name string) bool { return len(d.named(name)) > 0 }

func blocksOf(root *directive, name string, isServer func(*directive) bool) []*directive {
	if blocks := root.all(name); len(blocks) > 0 {
		return blocks
	}
	if !slices.ContainsFunc(root.block, func(d *directive) bool { return d.name == "server" && d.block != nil && isServer(d) }) {
		return nil
	}
	block := &directive{name: name, file: root.file, line: 1, parent: root, block: root.block, used: true}
	for _, d := range block.block {
		d.parent = block
	}
	root.block, root.index = []*directive{block}, nil
	return []*directive{block}
}

func (im *importer) stream(stream *directive) {
	im.readUpstreams(stream)
	im.readScripts(stream)
	im.readVariables(stream)
	for _, s := range stream.all("server") {
		im.server(s)
	}
	for _, u := range stream.all("upstream") {
		if im.targets[u] == nil && len(u.args) == 1 {
			im.skip(u, "no server that is imported passes to %s: left out", convert.Shown(u.args[0]))
		}
	}
}

// readUpstreams records the upstreams of a block by name.
func (im *importer) readUpstreams(block *directive) {
	clear(im.blocks)
	for _, u := range block.all("upstream") {
		switch {
		case len(u.args) != 1 || u.block == nil:
			im.add(u, "is not understood, a name and a block are expected: left out")
		case im.blocks[u.args[0]] != nil:
			im.add(u, "%s is there already in line %d, which nginx refuses: the first is taken", convert.Shown(u.args[0]), im.blocks[u.args[0]].line)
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

// skip adds a note that a block is not imported, and marks its content as used.
func (im *importer) skip(d *directive, format string, args ...any) {
	im.add(d, format, args...)
	d.settle()
}

func (d *directive) settle() {
	for _, child := range d.block {
		child.used = true
		child.settle()
	}
}

// noteUnread adds notes about files that could not be read and are not needed.
func (im *importer) noteUnread(d *directive) {
	for _, child := range d.block {
		if child.unread != "" {
			im.add(child, "%s: left out, as mqedge needs nothing of it", child.unread)
		}
		im.noteUnread(child)
	}
}

// leftovers adds a note for every directive that was not used.
func (im *importer) leftovers(d *directive) {
	for _, child := range d.block {
		if !child.used && !slices.Contains(ignored(), child.name) {
			im.skip(child, "%s", reason(child))
			continue
		}
		im.leftovers(child)
	}
}
