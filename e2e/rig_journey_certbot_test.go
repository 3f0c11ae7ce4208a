package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

const (
	certbotName  = "mqtt.test"
	certbotChain = "/etc/letsencrypt/live/" + certbotName + "/fullchain.pem"
	certbotKey   = "/etc/letsencrypt/live/" + certbotName + "/privkey.pem"

	serviceID   = "60001" // It stands for the user and the group mqedge.
	sharedGroup = "60002" // It stands for ssl-cert.

	challengeServer = `http {
	access_log off;
	server {
		listen 80;
		server_name ` + certbotName + `;
		location /.well-known/ { root /etc/nginx/html; }
		location / { return 301 https://$host$request_uri; }
	}
}
`
	certbotMQTTServer = `stream {
	server {
		listen 8883 ssl;
		ssl_certificate ` + certbotChain + `;
		ssl_certificate_key ` + certbotKey + `;
		allow 10.0.0.2;
		deny all;
		proxy_pass 10.0.0.1:1883;
	}
}
`
	// The nginx plugin only waits for a fixed time after a reload, which by default is too short for a busy host.
	certbotSettings = `server = https://localhost:14000/dir
config-dir = /etc/letsencrypt
work-dir = /etc/letsencrypt/work
logs-dir = /var/log/letsencrypt
nginx-server-root = /etc/nginx
nginx-sleep-seconds = 3
agree-tos = true
register-unsafely-without-email = true
non-interactive = true
no-random-sleep-on-renew = true
`
)

// certbotSite is a host whose nginx has a certificate from certbot, and admits only the second host.
type certbotSite struct {
	guideHost
	second guideHost
	shell  *console
}

// newCertbotSite obtains a certificate with these options of certbot, and follows the guide up to step 3.
func newCertbotSite(t *testing.T, name, method string) *certbotSite {
	for _, program := range []string{"certbot", "pebble", "nginx", "setpriv", "tar", "unshare", "hostname", "ss"} {
		testneed.Program(t, program)
	}
	testneed.Feature(t, "certbot-nginx", exec.Command("sh", "-c", "certbot --help all | grep -e --nginx-ctl").Run)
	hosts := newGuideHosts(t, newInternet(t, name, 2))
	s := &certbotSite{guideHost: hosts[0], second: hosts[1], shell: hosts[0].console()}
	s.openToAllUsers()
	serveFake(t, s.listen("0.0.0.0:1883"), acknowledge)
	s.startCA()
	s.startNginx(challengeServer)
	s.shell.run("mkdir /etc/nginx/html", "certbot certonly -d "+certbotName+" "+method)
	s.shell.run(fmt.Sprintf("cd /etc/letsencrypt && chown :%s live archive %s && chmod g+rX live archive %[2]s", sharedGroup, certbotKey))
	s.configureNginx(challengeServer + certbotMQTTServer)
	s.shell.run("nginx -s reload")
	s.awaitCertificate(s.guideHost)

	s.importNginx()
	s.edit(`  http:.*\n(    .*\n)+`, "")
	s.startUnprivileged("--groups=" + sharedGroup)
	return s
}

// startCA runs Pebble, and points the shell's certbot at it. Package pebble cannot serve here, because it runs outside the namespaces.
func (s *certbotSite) startCA() {
	pki := newAuthority(s.t)
	pair := pki.issue("pebble", issued("localhost"))
	s.resolve("127.0.0.1 " + certbotName + "\n")
	const config = `{"pebble": {"listenAddress": "127.0.0.1:14000", "httpPort": 80, "certificate": %q, "privateKey": %q}}`
	s.write("/etc/pebble.json", fmt.Sprintf(config, pair.cert, pair.key))
	cmd := s.command("pebble", "-config", s.localize("/etc/pebble.json"))
	cmd.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", "PEBBLE_WFE_NONCEREJECT=0")
	runOther(s.t, cmd, s.root) // Pebble writes no file when it is ready.
	s.shell.await("on_host ss -Hltp sport 14000", "pebble")

	// An empty directory hides the machine's own cli.ini, which certbot would read too, and which may have hooks.
	must.Succeed(s.t, os.Mkdir(filepath.Join(s.etc(), "letsencrypt"), 0o755))
	s.write("/etc/certbot.ini", s.localize(certbotSettings))
	s.shell.prelude = fmt.Sprintf(`certbot() { on_host env no_proxy=localhost REQUESTS_CA_BUNDLE=%s certbot -c /etc/certbot.ini "$@"; }`, pki.file())
}

// startUnprivileged runs the edge as the package's unit does, with an option of setpriv for its supplementary groups.
func (g guideHost) startUnprivileged(groups string) {
	program, state := filepath.Join(g.root, "mqedge"), filepath.Join(g.root, "state")
	writeProgram(g.t, program, mustRead(g.t, mqedge))
	g.console().run("chmod 644 mqedge.yaml", "install -d -o "+serviceID+" "+state)
	g.startServiceWith("mqedge.yaml", "setpriv", "--reuid="+serviceID, "--regid="+serviceID, groups, "env", "STATE_DIRECTORY="+state, program)
}

// renew runs a command after which devices must get a new certificate.
func (s *certbotSite) renew(command string) {
	s.t.Helper()
	before := s.read(certbotChain)
	if said := s.shell.run(command); s.read(certbotChain) == before {
		s.t.Fatalf("%s has not renewed the certificate:\n%s", command, said)
	}
	s.awaitCertificate(s.guideHost)
}

// awaitCertificate waits until a host serves certbot's current certificate, and checks that the access rule holds.
func (s *certbotSite) awaitCertificate(on guideHost) {
	s.t.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: certbotName}
	config.RootCAs.AddCert(keyPair{cert: s.localize(certbotChain), key: s.localize(certbotKey)}.leaf(s.t))
	logIn := func(from guideHost) error {
		conn, err := from.dial(on.gossipAddr + ":8883")
		if err != nil {
			return err
		}
		defer conn.Close()
		_, err = introduce(tls.Client(conn, config), "device", 0)
		return err
	}
	eventually(s.t, func() string {
		if err := logIn(s.second); err != nil {
			return "a device that trusts only the current certificate cannot log in: " + err.Error()
		}
		return ""
	})
	if logIn(s.guideHost) == nil {
		s.t.Error("a device with a denied address has logged in")
	}
}
