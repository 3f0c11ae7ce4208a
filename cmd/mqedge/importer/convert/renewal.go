package convert

import (
	"path/filepath"
	"regexp"
	"slices"

	"github.com/mqedge/mqedge/certs"
)

// certbotPath matches the files that certbot keeps, also in a configuration directory with another name, as in containers.
var certbotPath = regexp.MustCompile(`/(letsencrypt|certbot)/|/live/[^/]+/(fullchain|cert)\.pem$`)

// NoteRenewal adds a note if certbot or a similar program probably renews a certificate. Such a renewal often depends on the old proxy, and
// its failure shows only weeks later, when the certificate expires.
func (d *Draft) NoteRenewal(at Place, certFile string) {
	if isCertbots(certFile) || isFromLetsEncrypt(certFile) {
		d.Note(at, "this certificate's renewal may depend on the old proxy and on port 80, which mqedge must then leave free: read "+
			"\"What else depends on the old proxy\" in docs/start/migrate.md, and run `certbot renew --dry-run` after the switch")
	}
}

func isCertbots(certFile string) bool {
	target, _ := filepath.EvalSymlinks(certFile) // The file may exist only on another host.
	return certbotPath.MatchString(certFile) || certbotPath.MatchString(target)
}

// isFromLetsEncrypt recognises copies, such as the file with both chain and key that a renewal hook writes for HAProxy.
func isFromLetsEncrypt(certFile string) bool {
	chain, err := certs.ReadCertificates(certFile)
	return err == nil && slices.Contains(chain[0].Issuer.Organization, "Let's Encrypt")
}
