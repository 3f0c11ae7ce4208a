package nginx

import (
	"path/filepath"
	"slices"
	"strings"
)

// stockContent returns what matters to mqedge in a stock file, which is one that comes with nginx or certbot.
func (d *directive) stockContent() (lines []string, isStock bool) {
	path := strings.Join(d.args, " ")
	switch name := strings.ToLower(filepath.Base(path)); {
	case d.section() != inHTTP:
		return nil, d.isTopLevel() && strings.Contains(path, "/modules")
	case name == "proxy_params": // This is the file of Debian and Ubuntu.
		return []string{
			"proxy_set_header Host $host", "proxy_set_header X-Real-IP $remote_addr",
			"proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for", "proxy_set_header X-Forwarded-Proto $scheme",
		}, true
	case name == "options-ssl-nginx.conf":
		return []string{"ssl_protocols TLSv1.2 TLSv1.3", "ssl_ciphers ECDHE+AESGCM:ECDHE+CHACHA20:DHE+AESGCM"}, true
	default:
		return nil, slices.Contains([]string{"mime.types", "fastcgi.conf", "fastcgi_params", "scgi_params", "uwsgi_params"}, name)
	}
}

// includesStockFile reports whether the import knows enough about an included file without reading it.
func (d *directive) includesStockFile() bool {
	_, isStock := d.stockContent()
	return isStock
}

// assumeStockContent puts the usual content of a missing file after its include. A TLS setting of the block itself takes precedence,
// because nginx rejects duplicates, so the real file cannot have that setting.
func (d *directive) assumeStockContent() {
	lines, _ := d.stockContent()
	block := d.parent
	for _, line := range slices.Backward(lines) {
		words := strings.Fields(line)
		if strings.HasPrefix(words[0], "ssl_") && has(block, words[0]) {
			continue
		}
		assumed := &directive{name: words[0], args: words[1:], file: d.file, line: d.line, order: d.order, parent: block}
		block.block, block.index = slices.Insert(block.block, slices.Index(block.block, d)+1, assumed), nil
	}
}

// noteMissing says what the import assumes about a stock file that cannot be read.
func (im *importer) noteMissing(include *directive) {
	if lines, _ := include.stockContent(); lines != nil {
		im.note(include, "%s; its usual content is assumed (%s): if yours differs, copy it to this host and import again",
			include.readFailure, strings.Join(lines, "; "))
		return
	}
	im.Detail(include.place(), "%s; it is skipped, because mqedge needs nothing from this file", include.readFailure)
}
