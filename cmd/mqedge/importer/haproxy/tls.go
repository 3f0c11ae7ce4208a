package haproxy

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// tls imports the TLS settings of a bind line. If that is impossible, it returns nil and the reason.
func (im *importer) tls(b bind, comments map[string]string) (*configs.TLS, string) {
	t := configs.DefaultTLS()
	words := append(im.defaultBindOptions(), b.tls...)
	auth := "none"
	for _, w := range words {
		switch w.name {
		case "default-crt": // It goes first, because mqedge sends its first certificate if no server name matches.
			others := t.Certificates
			t.Certificates = append(im.certificates(b.line, w.value), others...)
		case "crt":
			t.Certificates = append(t.Certificates, im.certificates(b.line, w.value)...)
		case "crt-list":
			t.Certificates = append(t.Certificates, im.certificateList(b, w.value)...)
		case "ca-file":
			t.ClientCAFile = im.caFile(b.line, w.value)
		case "crl-file":
			t.ClientCRLFile = im.resolvePath(w.value, "ca-base")
		case "verify":
			auth = w.value
		case "alpn":
			t.ALPN = alpnProtocols(w.value)
		}
	}
	im.tlsVersions(b.line, words, &t)
	if t.Certificates == nil {
		return nil, "it has no certificate that mqedge can use: name a PEM file in crt, and import again"
	}
	for _, certificate := range t.Certificates {
		im.NoteRenewal(b.line.place(), certificate.CertFile)
	}
	comments[".tls"] = im.Origin(b.line.place())
	im.ApplyOpenSSL(im.openSSL(b.line, words), &t, comments)
	switch auth {
	case "required":
		t.ClientAuth = "require"
	case "optional":
		t.ClientAuth = "request"
	default:
		t.ClientCAFile, t.ClientCRLFile = "", ""
	}
	if t.ClientAuth != "none" && t.ClientCAFile == "" {
		return nil, "verify " + auth + " has no ca-file that mqedge can use"
	}
	needsCRLs := !b.ignoresMissingCRL("crt-ignore-err") || !b.ignoresMissingCRL("ca-ignore-err")
	if missing := im.MissingCRL(&t); missing != "" && needsCRLs {
		im.noteLooser(b.line, "%s", missing)
	}
	im.NoteOversizedFiles(b.line.place(), &t)
	return &t, ""
}

// ignoresMissingCRL reports whether an option of a bind line lists OpenSSL's error for a CA without a CRL.
func (b bind) ignoresMissingCRL(option string) bool {
	i := slices.Index(b.line.words, option)
	return i >= 0 && slices.ContainsFunc(strings.Split(b.line.arg(i+1), ","), func(id string) bool {
		return id == "all" || id == "3" || id == "X509_V_ERR_UNABLE_TO_GET_CRL"
	})
}

// defaultBindOptions returns the options in global for all bind lines.
func (im *importer) defaultBindOptions() []parameter {
	var all []parameter
	for _, l := range im.global.ownLines("ssl-default-bind-options") {
		all = append(all, im.keywords.parameters("bind", l.from(1))...)
	}
	return all
}

func alpnProtocols(list string) []string {
	var names []string
	for name := range strings.SplitSeq(list, ",") {
		if name != "" && len(name) <= 255 && !strings.ContainsFunc(name, func(c rune) bool { return c < ' ' || c > '~' }) {
			names = append(names, name)
		}
	}
	return names
}

// resolvePath returns the absolute path of a file. A relative name starts from the global ca-base or crt-base, if that is set.
func (im *importer) resolvePath(name, baseKeyword string) string {
	if l := im.global.last(baseKeyword); l != nil && !filepath.IsAbs(name) {
		name = filepath.Join(l.arg(1), name)
	}
	return im.File(name)
}

// unusablePath is the note about a file whose name mqedge's configuration cannot hold.
const unusablePath = "%s is left out, because its name contains a control character or invalid UTF-8: rename the file, and import again"

// caFile returns the path of a file of CAs; "" for a directory and other values.
func (im *importer) caFile(from *line, name string) string {
	if strings.ContainsFunc(name, convert.Control) {
		im.noteStricter(from, unusablePath, convert.Quote(name))
		return ""
	}
	if strings.HasPrefix(name, "@") {
		im.noteStricter(from, "ca-file %s is not a file: mqedge needs the path of a PEM file with the CAs", convert.Quote(name))
		return ""
	}
	file := im.resolvePath(name, "ca-base")
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		im.noteStricter(from, "ca-file %s is a directory: concatenate only the files that HAProxy loads (*.pem, *.crt, *.cer), "+
			"name the result in ca-file, and import again", convert.Quote(name))
		return ""
	}
	return file
}

// certificates returns the certificate of a file, or those of every file in a directory.
func (im *importer) certificates(from *line, name string) []configs.Certificate {
	if strings.ContainsFunc(name, convert.Control) {
		im.noteStricter(from, unusablePath, convert.Quote(name))
		return nil
	}
	if name == "" || strings.HasPrefix(name, "@") {
		im.noteStricter(from, "crt %s is left out, because it is not a file", convert.Quote(name))
		return nil
	}
	path := im.resolvePath(name, "crt-base")
	info, err := os.Stat(path)
	if err != nil {
		var found []configs.Certificate
		for _, kind := range []string{".rsa", ".ecdsa", ".dsa"} { // HAProxy's bundles
			if _, err := os.Stat(path + kind); err == nil {
				found = append(found, keyPair(path+kind))
			}
		}
		if found != nil {
			return found
		}
		return []configs.Certificate{keyPair(path)}
	}
	if !info.IsDir() {
		return []configs.Certificate{keyPair(path)}
	}
	return im.certificatesIn(from, path)
}

func (im *importer) certificatesIn(from *line, dir string) []configs.Certificate {
	entries, err := os.ReadDir(dir)
	if err != nil {
		im.noteStricter(from, "crt: cannot read the directory %s: list its certificates in tls.certificates", convert.Quote(dir))
		return nil
	}
	var found []configs.Certificate
	for _, e := range entries {
		isCompanionFile := slices.Contains([]string{".key", ".ocsp", ".issuer", ".sctl"}, filepath.Ext(e.Name()))
		if e.IsDir() || strings.HasPrefix(e.Name(), ".") || isCompanionFile {
			continue
		}
		if strings.ContainsFunc(e.Name(), convert.Control) {
			im.noteStricter(from, unusablePath, convert.Quote(e.Name()))
			continue
		}
		found = append(found, keyPair(filepath.Join(dir, e.Name())))
	}
	im.note(from, "crt %s is a directory, so its present files are listed in tls.certificates; mqedge loads renewed files automatically, "+
		"but you must add new files to the list", convert.Quote(dir))
	return found
}

// keyPair returns the certificate of a file, whose key is in the same file, or in one beside it.
func keyPair(file string) configs.Certificate {
	c := configs.DefaultCertificate()
	c.CertFile = file
	c.KeyFile = file
	if certs.HasKey(file) {
		return c
	}
	for _, keyFile := range []string{file + ".key", strings.TrimSuffix(file, filepath.Ext(file)) + ".key"} {
		if _, err := os.Stat(keyFile); err == nil {
			c.KeyFile = keyFile
			break
		}
	}
	return c
}

// certificateList reads a crt-list. Its lines have a file, options in brackets, and names.
func (im *importer) certificateList(b bind, name string) []configs.Certificate {
	file := im.resolvePath(name, "crt-base")
	data, err := contents(file)
	if err != nil {
		im.noteStricter(b.line, "crt-list: %v", err) // Unlike the next note, it also appears if the bind has no other certificate.
		im.noteLooser(b.line, "crt-list: cannot read %s, whose options may require client certificates: "+
			"run the import on a host that has this file", convert.Quote(file))
		return nil
	}
	var found []configs.Certificate
	for text := range strings.Lines(string(data)) {
		text, _, _ = strings.Cut(text, "#")
		before, options, hasOptions := strings.Cut(text, "[")
		options, _, _ = strings.Cut(options, "]")
		words := strings.Fields(before)
		if len(words) == 0 {
			continue
		}
		if strings.ContainsFunc(words[0], convert.Control) {
			im.noteStricter(b.line, unusablePath, convert.Quote(words[0]))
			continue
		}
		found = append(found, keyPair(im.resolvePath(words[0], "crt-base")))
		if len(words) > 1 || hasOptions {
			im.noteLost(b.line, "crt-list filters", "crt-list: the SNI filters and options in %s are skipped; mqedge selects a certificate "+
				"by the names that it contains, so a client may get a different one than before", convert.Quote(name))
		}
		for _, p := range im.keywords.parameters("crt-list", strings.Fields(options)) {
			same := slices.ContainsFunc(b.tls, func(own parameter) bool { return own.name == p.name && own.value == p.value })
			switch {
			case p.class != risky || same:
			case p.name == "verify" && p.value == "none":
				im.noteStricter(b.line, "crt-list %s: %s: %s", convert.Quote(name), p, p.note)
			default:
				im.noteLooser(b.line, "crt-list %s: %s: %s", convert.Quote(name), p, p.note)
			}
		}
	}
	return found
}

// tlsVersions imports the enabled versions of TLS.
func (im *importer) tlsVersions(from *line, words []parameter, t *configs.TLS) {
	names, versions := []string{"TLSV10", "TLSV11", "TLSV12", "TLSV13"}, []string{"1.0", "1.1", "1.2", "1.3"}
	const tls10, tls12, tls13 = 0, 2, 3 // Indices into names and versions.
	oldest, newest := tls12, tls13      // HAProxy's default since 2.2
	for _, w := range words {
		word, value := w.name, strings.ToUpper(strings.ReplaceAll(w.value, ".", ""))
		i := slices.Index(names, value)
		off := slices.Index([]string{"no-tlsv10", "no-tlsv11", "no-tlsv12", "no-tlsv13"}, word)
		forced := slices.Index([]string{"force-tlsv10", "force-tlsv11", "force-tlsv12", "force-tlsv13"}, word)
		switch {
		case word == "ssl-min-ver" && i >= 0:
			oldest = i
		case word == "ssl-min-ver": // SSLv3, which mqedge does not support
			oldest = tls10
		case word == "ssl-max-ver" && i >= 0:
			newest = i
		case forced >= 0:
			oldest, newest = forced, forced
		case off >= 0 && off == oldest:
			oldest++
		case off >= 0 && off == newest:
			newest--
		}
	}
	if oldest > newest || oldest >= len(versions) {
		im.noteLooser(from, "these options disable every TLS version, so mqedge's default of TLS 1.2 and 1.3 is used")
		return
	}
	t.MinVersion = versions[oldest]
	if newest < len(versions)-1 {
		t.MaxVersion = versions[newest]
	}
	if oldest < tls12 {
		im.note(from, "imported, but TLS %s is insecure: set tls.min_version to \"1.2\" only if neither `mqedge connections` nor "+
			"$ssl_protocol in a long enough access log shows an older version",
			versions[oldest])
	}
}

// openSSL collects the settings for algorithms, records and tickets. words are the parameters of a bind line, after their defaults.
func (im *importer) openSSL(from *line, words []parameter) convert.OpenSSL {
	o := convert.OpenSSL{
		Ciphers: convert.Setting{Text: convert.OpenSSLCiphers, At: from.place()},
		DHE:     true,
		Pairs:   from.place(), // The line that names the certificates, for notes.
	}
	settings := map[string]*convert.Setting{ // Both kinds of sigalgs only cause a note, so they share a field.
		"ciphers": &o.Ciphers, "ciphersuites": &o.Suites, "curves": &o.Groups, "sigalgs": &o.Signatures, "client-sigalgs": &o.Signatures,
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if l := im.global.last("ssl-default-bind-" + name); l != nil {
			*settings[name] = convert.Setting{Text: l.arg(1), At: l.place()}
		}
	}
	for _, w := range words {
		switch value := (convert.Setting{Text: w.value, At: from.place()}); {
		case settings[w.name] != nil:
			*settings[w.name] = value
		case w.name == "ecdhe": // curves takes precedence.
			o.Groups = cmp.Or(o.Groups, value)
		case w.name == "prefer-client-ciphers":
			o.ClientOrder = true
		case w.name == "no-tls-tickets":
			o.NoTickets = convert.Setting{Text: w.name, At: from.place()}
		case w.name == "tls-tickets":
			o.NoTickets = convert.Setting{}
		}
	}
	for _, name := range []string{"tune.ssl.maxrecord", "tune.ssl.hard-maxrecord", "tune.bufsize"} {
		if l := im.global.last(name); l != nil {
			if n, _ := convert.Number(l.arg(1)); n > 0 {
				o.MaxRecord = min(cmp.Or(o.MaxRecord, int64(n)), int64(n))
			}
		}
	}
	return o
}

// acceptAnyALPN makes a listener serve clients that offer none of its ALPN protocols, as HAProxy does.
func acceptAnyALPN(l *configs.Listener) {
	if l.TLS != nil && (l.TLS.ALPN != nil || l.Protocol == "http") {
		l.TLS.ALPN = append(l.TLS.ALPN, configs.AnyALPN)
	}
}

// noteCommonName adds a note if routes or endpoints use the common name of clients' certificates.
func (im *importer) noteCommonName(f *section, b bind, l *configs.Listener) {
	uses := func(s *section) bool {
		servers := slices.Concat(s.ownLines("server"), s.allLines("default-server"))
		return s.evaluates("ssl_c_s_dn") || slices.ContainsFunc(servers, func(l *line) bool {
			return slices.ContainsFunc(l.words, func(w string) bool {
				return w == "send-proxy-v2-ssl-cn" || slices.Contains(strings.Split(w, ","), "cert-cn")
			})
		})
	}
	if l.TLS != nil && l.TLS.ClientAuth != "none" && slices.ContainsFunc(append(im.usableBackends(f), f), uses) {
		im.note(b.line,
			"if a client's certificate has two common names, HAProxy uses the first and mqedge the last: check that your CA issues none of these")
	}
}
