package convert

import (
	"fmt"
	"slices"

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
	for _, ca := range cas {
		if !slices.ContainsFunc(lists, func(list certs.CRLStatus) bool { return list.Covers(ca) }) {
			name := fmt.Sprintf("%s with the serial number %X", Quote(ca.Subject.String()), ca.SerialNumber)
			return fmt.Sprintf("the CA %s has no CRL, so the original refuses its clients, but mqedge would admit them: add its CRL if "+
				"they may connect; otherwise remove the CA from %s, and revoke it if it is an intermediate", name, Quote(f.cas))
		}
	}
	return ""
}
