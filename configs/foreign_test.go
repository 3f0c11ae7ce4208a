package configs

import (
	"strings"
	"testing"
)

func TestTheSuggestedImportQuotesItsFileAndDoesNotOverwriteIt(t *testing.T) {
	for file, want := range map[string]string{
		"my nginx.conf": "mqedge import nginx 'my nginx.conf' > mqedge.yaml",
		"./mqedge.yaml": "mqedge import nginx ./mqedge.yaml > imported.yaml",
	} {
		_, problems := Parse(file, []byte("stream {\n    server {\n        listen 1883;\n    }\n}\n"))
		if err := problems.Err(); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("the error for %s is %v, want it to end with %q", file, err, want)
		}
	}
}
