package peers

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
)

//go:embed templates
var templates embed.FS

// Peer is a proxy in one configuration.
type Peer struct {
	Name   string
	Family string // the name of the peer that this is a variant of
	// Tuned names the purpose of a tuned variant; "" is the default configuration. "4k" and "64k" are sizes of buffers. With 64k,
	// HAProxy can also splice plain TCP. "grpc" is for calls. "live" is mqedge with move: live, and "translate" adds live_move.translate.
	// "limit" bounds the calls at each overloaded hook server. "go" is mqedge with tls.record_layer: go. "setup" is like "4k", and
	// makes a new connection as cheap as possible: nginx gathers the lines of its access log as mqedge does, and HAProxy saves packets and
	// has no session cache. "buffered" is another name for nginx's "setup".
	Tuned string
	// OneWorker replaces the two workers of nginx, or the two threads of HAProxy, with one. That often costs less CPU time.
	OneWorker bool
	// Terminates gives mqedge's listener websocket.terminate, so that the endpoints get plain MQTT. It needs [Options].OverWebSocket.
	Terminates bool

	root       Root
	binary     string
	template   string
	arguments  func(config string) []string
	version    []string
	remedy     string // for a missing binary
	bufferSize int
	cheapSetup bool
}

// All returns the peers in the order of tables. mqedge is the path of its binary; "" omits it. The other programs are those of root.
func All(mqedge string, root Root) []Peer {
	return slices.Concat(nginx(root).variants(), haproxy(root).variants(), MqedgeVariants(mqedge))
}

// MqedgeVariants returns all configurations of a binary of mqedge, or none if binary is "".
func MqedgeVariants(binary string) []Peer {
	if binary == "" {
		return nil
	}
	plain := Mqedge(binary)
	return []Peer{
		plain, plain.tuned("limit"), plain.tuned("live"), plain.tuned("translate"), plain.tuned("go"),
		plain.terminating(), plain.tuned("translate").terminating(),
	}
}

func nginx(root Root) Peer {
	return Peer{
		Name: "nginx", Family: "nginx", root: root, binary: "nginx", template: "nginx.conf",
		arguments: func(config string) []string { return []string{"-e", "stderr", "-c", config} },
		version:   []string{"-V"},
		remedy:    "apt-get install nginx libnginx-mod-stream",
	}
}

func haproxy(root Root) Peer {
	return Peer{
		Name: "haproxy", Family: "haproxy", root: root, binary: "haproxy", template: "haproxy.cfg",
		arguments: func(config string) []string { return []string{"-db", "-f", config} },
		version:   []string{"-vv"},
		remedy:    "apt-get install haproxy",
	}
}

// variants returns all configurations of a build of nginx or HAProxy.
func (p Peer) variants() (all []Peer) {
	for _, v := range []Peer{p, p.buffers(4), p.buffers(64), p.tuned("grpc"), p.tuned("limit")} {
		all = append(all, v, v.withOneWorker())
	}
	all = append(all, p.forSetups("setup").withOneWorker())
	if p.isNginx() {
		all = append(all, p.forSetups("buffered").withOneWorker())
	}
	return all
}

// Mqedge returns the peer for mqedge. Only its configuration has an admin address.
func Mqedge(binary string) Peer {
	return Peer{
		Name: "mqedge", Family: "mqedge", binary: binary, template: "mqedge.yaml",
		arguments: func(config string) []string { return []string{"run", "-c", config} },
		version:   []string{"version"},
		remedy:    "give the path of the binary with --mqedge",
	}
}

// Libcrypto is the name of the build of mqedge that signs with the system's libcrypto.
const Libcrypto = "mqedge-libcrypto"

// MqedgeLibcrypto returns the peer for a binary that was built with the tag libcrypto.
func MqedgeLibcrypto(binary string) Peer {
	p := Mqedge(binary)
	p.Name, p.Family, p.remedy = Libcrypto, Libcrypto, "give the path of the binary with --mqedge-libcrypto"
	return p
}

// OtherBuild returns the peer for another binary of mqedge, such as that of an earlier commit. It is named after the file.
func OtherBuild(binary string) Peer {
	p := Mqedge(binary)
	p.Name = "mqedge@" + filepath.Base(binary)
	p.Family, p.remedy = p.Name, "check the path in --compare"
	return p
}

// IsMqedge reports whether the peer is a build of mqedge.
func (p Peer) IsMqedge() bool { return p.template == "mqedge.yaml" }

func (p Peer) isNginx() bool { return p.template == "nginx.conf" }

func (p Peer) isHAProxy() bool { return p.template == "haproxy.cfg" }

func (p Peer) tuned(what string) Peer {
	p.Tuned = what
	p.Name += "-" + what
	return p
}

func (p Peer) forSetups(name string) Peer {
	p.bufferSize, p.cheapSetup = 4<<10, true
	return p.tuned(name)
}

func (p Peer) withOneWorker() Peer {
	p.OneWorker = true
	p.Name += "-w1"
	return p
}

func (p Peer) terminating() Peer {
	p.Terminates = true
	p.Name += "-terminate"
	return p
}

// Variant returns the part of the name that follows the program, such as "4k-w1". It is "" for the default configuration.
func (p Peer) Variant() string { return strings.TrimPrefix(strings.TrimPrefix(p.Name, p.Family), "-") }

func (p Peer) buffers(kib int) Peer {
	p.bufferSize = kib << 10
	return p.tuned(fmt.Sprintf("%dk", kib))
}

// Version returns the version of the program and its TLS library. The error for a missing program says how to install it.
func (p Peer) Version(ctx context.Context) (string, error) {
	build, err := p.describeBuild(ctx)
	if err != nil {
		return "", err
	}
	if p.isNginx() {
		if _, err := p.streamModule(build); err != nil {
			return "", fmt.Errorf("%w; %s", err, p.remedy)
		}
	}
	line, rest, _ := strings.Cut(build, "\n")
	if library := tlsLibrary(rest); library != "" {
		line += ", " + library
	}
	return line, nil
}

// describeBuild returns what the program prints about its version and how it was built.
func (p Peer) describeBuild(ctx context.Context) (string, error) {
	out, err := p.root.command(ctx, p.binary, p.version...).CombinedOutput()
	if err == nil {
		return string(out), nil
	}
	if firstLine, _, _ := strings.Cut(string(out), "\n"); firstLine != "" { // It names a missing shared library, for example.
		err = fmt.Errorf("%w (%s)", err, firstLine)
	}
	return "", fmt.Errorf("%s does not run: %w; %s", p.Name, err, p.remedy)
}

// Options describe the work of a proxy.
type Options struct {
	Dir       string   // for its files; must exist
	Endpoints []string // host:port
	Cert, Key string   // PEM files; Cert has the key too, as HAProxy requires; "" for plain TCP
	ClientCA  string   // A PEM file with the CA from which every client needs a certificate, or "" without mTLS.
	TLS12     bool     // the clients use TLS 1.2, for which HAProxy would prefer P-256 to X25519
	Calls     bool     // plain gRPC to hook servers instead of connections
	Overload  bool     // with Calls: the hook servers have ten workers each, and too much work
	HTTP      bool     // plain HTTP/1.1 requests instead of connections
	// IP is the address of the listeners, unless it is "". They are then on loopback.
	IP string
	// Cores imitates a host with so many cores, unless it is 0. It is the number of mqedge's loops, nginx's workers or HAProxy's threads.
	Cores int
	// HealthChecks gives mqedge's variant "translate" the active health check that mqedge init writes, and gives HAProxy a TCP check at the
	// same interval. nginx has no active health checks.
	HealthChecks bool
	// OverWebSocket says that the clients speak MQTT over WebSocket, which nginx and HAProxy pass on as bytes.
	OverWebSocket bool
	// WebSockets are endpoints for MQTT over WebSocket. With them, which only mqedge supports, it has four listeners. See Process.Addrs.
	WebSockets []string
}

// settings are the data of the templates.
type settings struct {
	Options
	Addr, AdminAddr string
	Addrs           []string // of all listeners
	BufferSize      int
	Workers         int
	Tuned           bool // for calls, or with move: live
	Translate       bool
	Terminate       bool
	Limit           bool
	CheapSetup      bool
	GoRecords       bool
	Module          string // nginx's stream module, unless it is built in
	OpenSSL         bool   // nginx uses OpenSSL itself. Other TLS libraries lack ssl_conf_command.
}

// grpcErrorPage replaces HAProxy's HTML page for calls that expire in its queue, which crashes EMQX's gRPC client.
const grpcErrorPage = "HTTP/1.1 200 OK\r\ncontent-type: application/grpc\r\ngrpc-status: 14\r\ncontent-length: 0\r\n\r\n"

func (p Peer) writeConfig(ctx context.Context, s settings) (path string, err error) {
	if p.isNginx() && !s.Calls && !s.HTTP {
		build, err := p.describeBuild(ctx)
		if err != nil {
			return "", err
		}
		if s.Module, err = p.streamModule(build); err != nil {
			return "", err
		}
		s.OpenSSL = strings.HasPrefix(tlsLibrary(build), "OpenSSL")
	}
	s.BufferSize, s.Tuned, s.Translate = p.bufferSize, p.Tuned != "", p.Tuned == "translate"
	s.Limit, s.GoRecords = p.Tuned == "limit", p.Tuned == "go"
	s.CheapSetup, s.Terminate = p.cheapSetup, p.Terminates
	if s.Workers = cmp.Or(s.Cores, 2); p.OneWorker {
		s.Workers = 1
	}
	folder := "templates/"
	switch {
	case s.Overload:
		folder += "overload/"
	case s.Calls:
		folder += "grpc/"
	case s.HTTP:
		folder += "http/"
	case len(s.WebSockets) > 0:
		folder += "mixed/"
	}
	if s.Limit && p.isHAProxy() {
		if err := os.WriteFile(filepath.Join(s.Dir, "unavailable.http"), []byte(grpcErrorPage), 0o644); err != nil {
			return "", err
		}
	}
	t, err := template.ParseFS(templates, folder+p.template)
	if err != nil {
		return "", err
	}
	path = filepath.Join(s.Dir, p.template)
	f, err := os.Create(path)
	if err != nil {
		return "", err
	}
	if err := t.Execute(f, s); err != nil {
		_ = f.Close()
		return "", err
	}
	return path, f.Close()
}

// streamModule returns the path of nginx's stream module, or "" if it is built in. build is the output of nginx -V.
func (p Peer) streamModule(build string) (string, error) {
	if !strings.Contains(build, "--with-stream=dynamic") {
		if !strings.Contains(build, "--with-stream") {
			return "", fmt.Errorf("%s is built without stream", p.Name)
		}
		return "", nil
	}
	_, rest, _ := strings.Cut(build, "--modules-path=")
	folder, _, _ := strings.Cut(rest, " ")
	module := p.root.path(filepath.Join(folder, "ngx_stream_module.so"))
	if _, err := os.Stat(module); err != nil {
		return "", fmt.Errorf("%s without its stream module: %w", p.Name, err)
	}
	return module, nil
}
