package e2e

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestSessionsResumeOnEveryEdgeOfTheClusterAndAfterARestart(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	pki, strangers, node := newAuthority(t), newAuthority(t), startBroker(t)
	device := pki.issue("device", ca.Leaf{CommonName: "device-7", Client: true})
	pair := pki.server().yaml()
	config := func(cas string, file string) string {
		return fmt.Sprintf(`
listeners:
  open: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%[1]s]}}
  other: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%[1]s]}}
  needs: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%[1]s], client_auth: request, client_ca_file: %[2]q}}
  file: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%[1]s], ticket_keys_file: %[3]q}}
upstreams:
  emqx: {send_proxy: v2, endpoints: %[4]s}
%[5]s`, pair, cas, file, endpoints(node.Addr()), strings.Replace(c.section(""), "{name", "{state_file: state, name", 1))
	}
	launch := func(cas string) *edge {
		e := c.prepare(config(cas, filepath.Join(t.TempDir(), "own")))
		e.launch()
		e.awaitReady()
		e.awaitSecrets()
		return e
	}
	x := launch(pki.file())
	y, strange := launch(pki.file()), launch(strangers.file())

	for version, client := range rememberingClients(pki) {
		name := tls.VersionName(version)
		eventually(t, func() string { // x may have started with its own keys
			resumes(t, x, "open", client)
			if !resumes(t, y, "open", client) {
				return name + ": a session of one edge is not resumed by the other"
			}
			return ""
		})
		if !resumes(t, x, "open", client) || !resumes(t, strange, "open", client) {
			t.Errorf("%s: not resumed by all", name)
		}
		for _, listener := range []string{"other", "needs", "file"} {
			if resumes(t, y, listener, copyOf(client)) {
				t.Errorf("%s: the listener %s resumed a session of another listener", name, listener)
			}
		}
	}
	// Edges with different client CAs must not share sessions: the client was checked against another CA.
	for version, client := range rememberingClients(pki) {
		resumes(t, strange, "needs", client)
		if resumes(t, x, "needs", client) {
			t.Errorf("%s: resumed in spite of different client_auth settings", tls.VersionName(version))
		}
	}
	withCertificate := rememberingClients(pki, device)
	for version, client := range withCertificate {
		resumes(t, x, "needs", client)
		id := "over " + tls.VersionName(version)
		conn := dialTLS(t, y.addr("needs"), client)
		if _, err := introduce(conn, id, 0); err != nil || !conn.ConnectionState().DidResume {
			t.Errorf("%s: resumed %v, %v", id, conn.ConnectionState().DidResume, err)
		}
		if got := node.client(t, id).TLVs; got.CN != "device-7" || got.Verify != 0 {
			t.Errorf("%s: for a resumed session the broker got %+v", id, got)
		}
	}

	// A restarted edge gets the keys before it accepts clients. They are in no file.
	y.signal(syscall.SIGTERM)
	y.exit()
	again := newEdge(t, string(mustRead(t, y.path("mqedge.yaml"))))
	mustWrite(t, again.path("keys"), []byte(c.keys))
	again.launch()
	again.awaitReady()
	for version, client := range withCertificate {
		if !resumes(t, again, "needs", client) {
			t.Errorf("%s: not resumed after a restart", tls.VersionName(version))
		}
	}
	for _, file := range []string{"state", "state.records"} {
		if text := string(mustRead(t, y.path(file))); strings.Contains(text, "tickets") {
			t.Errorf("the file %s has secrets: %s", file, text)
		}
	}

	// Without shared keys, no session is resumed on another edge.
	text := string(mustRead(t, x.path("mqedge.yaml")))
	x.reload(strings.Replace(text, "state_file: state", "state_file: state, share: [drains]", 1))
	for version, client := range rememberingClients(pki) {
		resumes(t, again, "open", client)
		if resumes(t, x, "open", client) {
			t.Errorf("%s: resumed by an edge that shares no keys", tls.VersionName(version))
		}
	}
}

// After the gossip key was stolen, the manual says to stop sharing tickets. No copy of a shared key may stay in use then.
func TestSharedTicketKeysSurviveAnUpgradeOnlyWhileTheyAreShared(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	pki, node := newAuthority(t), startFake(t, acknowledge)
	proxy := fmt.Sprintf("listeners:\n  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}\nupstreams:\n  emqx: {endpoints: %s}\n",
		pki.server().yaml(), endpoints(node.address()))
	issuer := c.prepare(proxy + c.section(""))
	issuer.launch()
	issuer.awaitReady()
	issuer.awaitSecrets()
	config := proxy + c.section("")
	l := newUpgradable(t, config)
	mustWrite(t, l.path("keys"), []byte(c.keys))
	l.launch()
	l.awaitReady()
	clients := rememberingClients(pki)
	for _, client := range clients {
		eventually(t, func() string { // Each edge may have started with its own keys.
			resumes(t, issuer, "mqtts", client)
			if !resumes(t, l.edge, "mqtts", copyOf(client)) {
				return "a session of one edge is not resumed by the other"
			}
			return ""
		})
	}

	l.upgradeTo(mqedge)
	for version, client := range clients {
		if !resumes(t, l.edge, "mqtts", copyOf(client)) {
			t.Errorf("%s: a full handshake after the upgrade", tls.VersionName(version))
		}
	}

	l.configure(strings.Replace(config, "key_file: keys", "key_file: keys, share: [drains]", 1))
	l.kill(syscall.SIGHUP)
	l.awaitLog("msg=reloaded")
	for version, client := range clients {
		if resumes(t, l.edge, "mqtts", copyOf(client)) {
			t.Errorf("%s: resumed with a secret that is no longer shared", tls.VersionName(version))
		}
	}
}

// awaitSecrets waits until the edge has shared ticket keys.
func (e *edge) awaitSecrets() {
	e.t.Helper()
	eventually(e.t, func() string {
		if e.metrics()[`mqedge_gossip_facts{kind="tickets"}`] == 0 {
			return "no secrets"
		}
		return ""
	})
}

func copyOf(config *tls.Config) *tls.Config {
	c := config.Clone()
	c.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	kept, _ := config.ClientSessionCache.Get(config.ServerName)
	c.ClientSessionCache.Put(config.ServerName, kept)
	return c
}

func TestLongOpenSSLResumesOnAnotherEdgeOfTheCluster(t *testing.T) {
	t.Parallel()
	openssl := testneed.Program(t, "openssl")
	c := newCluster(t)
	pair, node := newAuthority(t).server().yaml(), startFake(t, acknowledge)
	var all []*edge
	for range 2 {
		all = append(all, c.prepare(fmt.Sprintf("listeners:\n  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}\nupstreams:\n  emqx: {endpoints: %s}\n%s",
			pair, endpoints(node.address()), c.section(""))))
	}
	for _, e := range all {
		e.launch()
		e.awaitReady()
	}
	all[1].awaitSecrets()
	for _, version := range []string{"-tls1_2", "-tls1_3"} {
		session := filepath.Join(t.TempDir(), "session")
		eventually(t, func() string { // the first edge may have started with its own keys
			if out := handshake(t, openssl, all[0], session, version, "-sess_out", session); !strings.Contains(out, "New, TLSv1.") {
				t.Fatalf("%s: %s", version, out)
			}
			if out := handshake(t, openssl, all[1], "", version, "-sess_in", session); !strings.Contains(out, "Reused, TLSv1.") {
				return version + ": a full handshake"
			}
			return ""
		})
	}
}

// handshake runs s_client until it has written the session file, if one is named, and returns its output.
func handshake(t *testing.T, openssl string, e *edge, file string, options ...string) string {
	t.Helper()
	client := exec.Command(openssl, append([]string{"s_client", "-connect", e.addr("mqtts"), "-servername", "edge.example"}, options...)...)
	var out testlog.Buffer
	client.Stdout = &out
	in, err := client.StdinPipe()
	must.Succeed(t, err)
	must.Succeed(t, client.Start())
	in.Write(testmqtt.Connect("openssl", 0)) // The ticket of TLS 1.3 comes with the CONNACK.
	eventually(t, func() string {
		if file != "" {
			if text, _ := os.ReadFile(file); !strings.Contains(string(text), "END SSL SESSION") {
				return "no session yet: " + out.String()
			}
		}
		if !strings.Contains(out.String(), "Cipher is") {
			return "no handshake yet: " + out.String()
		}
		return ""
	})
	in.Close()
	client.Wait() // the exit code depends on how the edge closes the connection
	return out.String()
}
