package haproxy

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestCertbotsCertificatesGetANoteAboutTheirRenewal(t *testing.T) {
	inDirectoryWith(t, map[string]string{
		"haproxy.cfg": "listen mqtts\n bind :8883 ssl crt /nowhere/letsencrypt/live/a/combined.pem\n server a 10.0.0.1:1883\n",
	})
	result := must.Value(Import([]string{"haproxy.cfg"}, convert.Options{}))(t)
	if notes := strings.Join(result.Messages(false), "\n"); !strings.Contains(notes, "certbot renew --dry-run") {
		t.Errorf("the notes do not mention the renewal:\n%s", notes)
	}
}
