package convert

import (
	"fmt"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
)

// MissingCRL returns a note about the first client CA that has no list in the CRL file, or "". nginx and HAProxy refuse all clients of such
// a CA, whereas mqedge refuses only revoked ones. Files that cannot be read are left to the check of the imported configuration.
func (d *Draft) MissingCRL(t *configs.TLS) string {
	files := crlFiles{cas: t.ClientCAFile, lists: t.ClientCRLFile}
	if files.lists == "" {
		return ""
	}
	if _, known := d.missingCRLs[files]; !known { // Many servers may share a large list.
		d.missingCRLs[files] = files.missing()
	}
	return d.missingCRLs[files]
}

type crlFiles struct{ cas, lists string }

func (f crlFiles) missing() string {
	cas, err := certs.ReadCertificates(f.cas)
	if err != nil {
		return ""
	}
	lists, err := certs.ReadCRLs(f.lists, cas)
	if err != nil {
		return ""
	}
	hasList := map[string]bool{}
	for _, list := range lists {
		hasList[list.Issuer] = true
	}
	for _, ca := range cas {
		if name := ca.Subject.String(); !hasList[name] {
			return fmt.Sprintf("the CA %s has no CRL, so the original refuses its clients, but mqedge would admit them: add its CRL if "+
				"they may connect; otherwise remove the CA from %s, and revoke it if it is an intermediate", Quote(name), Quote(f.cas))
		}
	}
	return ""
}
