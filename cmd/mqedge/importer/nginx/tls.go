package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// tls imports the TLS settings of a server. If that is impossible, it returns nil and the reason.
func (im *importer) tls(s *directive, comments map[string]string) (*configs.TLS, string) {
	t := configs.DefaultTLS()
	certificates, keys := s.inherited("ssl_certificate"), s.inherited("ssl_certificate_key")
	for i, d := range certificates {
		if i >= len(keys) {
			im.noteStricter(d, "left out, because it has no matching ssl_certificate_key")
			continue
		}
		certificate, ok1 := im.pemFile(d)
		key, ok2 := im.pemFile(keys[i])
		if ok1 && ok2 {
			pair := configs.DefaultCertificate()
			pair.CertFile = certificate
			pair.KeyFile = key
			t.Certificates = append(t.Certificates, pair)
			if comments[".tls"] == "" {
				comments[".tls"] = im.Origin(d.place())
			}
		}
	}
	if t.Certificates == nil {
		return nil, "it has no certificate that mqedge can use: name PEM files in ssl_certificate and ssl_certificate_key, and import again"
	}
	im.versions(s, &t)
	im.ApplyOpenSSL(im.openSSL(s), &t, comments)
	for _, d := range s.inherited("ssl_alpn") {
		for _, name := range d.args {
			if len(name) <= 255 && !strings.ContainsFunc(name, func(c rune) bool { return c < ' ' || c > '~' }) {
				t.ALPN = append(t.ALPN, name)
			}
		}
	}
	if why := im.clientCertificates(s, &t); why != "" {
		return nil, why
	}
	im.NoteOversizedFiles(certificates[0].place(), &t)
	return &t, ""
}

// pemFile returns the path of a certificate or a key.
func (im *importer) pemFile(d *directive) (string, bool) {
	switch {
	case len(d.args) != 1 || d.args[0] == "":
		im.noteStricter(d, "left out, because it needs exactly one file")
	case strings.Contains(d.args[0], "$"):
		im.noteStricter(d, "left out, because mqedge does not support variables here: "+
			"list each certificate in tls.certificates, which selects one by SNI")
	case strings.ContainsFunc(d.args[0], convert.Control):
		im.noteStricter(d, "left out, because the path contains a control character or invalid UTF-8")
	case strings.HasPrefix(d.args[0], "data:"), strings.HasPrefix(d.args[0], "engine:"), strings.HasPrefix(d.args[0], "store:"):
		im.noteStricter(d, "left out, because mqedge reads keys and certificates only from PEM files")
	default:
		return im.File(d.args[0]), true
	}
	return "", false
}

func (im *importer) versions(s *directive, t *configs.TLS) {
	listed := s.inherited("ssl_protocols")
	if len(listed) == 0 {
		im.Detail(byDefault(s, "ssl_protocols"), "nginx before 1.27.3 accepts TLSv1 and TLSv1.1, but mqedge "+
			"requires TLS 1.2 or newer: if old devices need those versions, set tls.min_version: \"1.0\"")
		return
	}
	d := listed[0]
	names := []string{"TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"}
	versions := []string{"1.0", "1.1", "1.2", "1.3"}
	var on []int
	for _, arg := range d.args {
		i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, arg) }) // nginx ignores the case.
		if i < 0 {
			im.noteStricter(d, "mqedge does not support %s, so devices that support nothing newer cannot connect", convert.Quote(arg))
			continue
		}
		on = append(on, i)
	}
	if on == nil {
		im.noteLooser(d, "it lists no version that mqedge supports, so TLS 1.2 and 1.3 are accepted")
		return
	}
	slices.Sort(on)
	on = slices.Compact(on)
	first, last := on[0], on[len(on)-1]
	t.MinVersion = versions[first]
	if last < len(versions)-1 {
		t.MaxVersion = versions[last]
	}
	if last-first >= len(on) {
		im.noteLooser(d, "mqedge only has a minimum and a maximum TLS version, so the versions between the listed ones are accepted too")
	}
	if first < 2 {
		im.note(d, "imported, but TLS %s is insecure: set tls.min_version to \"1.2\" only if neither `mqedge connections` nor "+
			"$ssl_protocol in a long enough access log shows an older version",
			versions[first])
	}
}

// byDefault returns the place for notes about the default of a directive that a server lacks.
func byDefault(s *directive, name string) convert.Place {
	at := s.place()
	at.Word = "default " + name
	return at
}

// openSSL collects the settings for algorithms, records and tickets.
func (im *importer) openSSL(s *directive) convert.OpenSSL {
	setting := func(name string) convert.Setting {
		if text, d := im.literalValue(s, name); text != "" {
			return convert.Setting{Text: text, At: d.place()}
		}
		return convert.Setting{}
	}
	certificatePlace := s.inherited("ssl_certificate")[0].place()
	ciphers := convert.Setting{Text: convert.NginxCiphers, At: byDefault(s, "ssl_ciphers")}
	o := convert.OpenSSL{
		Ciphers: cmp.Or(setting("ssl_ciphers"), ciphers), Groups: setting("ssl_ecdh_curve"),
		DHE: s.inherited("ssl_dhparam") != nil, Pairs: certificatePlace,
		ClientOrder: !im.flagOn(s, "ssl_prefer_server_ciphers", false),
	}
	if !im.flagOn(s, "ssl_session_tickets", true) {
		o.NoTickets = setting("ssl_session_tickets")
	}
	buffer := "proxy_buffer_size" // nginx sends what this buffer holds as one record.
	if s.parent.name == "http" {
		buffer = "ssl_buffer_size"
	}
	o.MaxRecord = parseSize(setting(buffer).Text)

	commands := map[string]*convert.Setting{
		"cipherstring": &o.Ciphers, "ciphersuites": &o.Suites, "curves": &o.Groups, "groups": &o.Groups, "signaturealgorithms": &o.Signatures,
	}
	for _, d := range s.inherited("ssl_conf_command") {
		switch {
		case len(d.args) == 2 && commands[strings.ToLower(d.args[0])] != nil:
			*commands[strings.ToLower(d.args[0])] = convert.Setting{Text: d.args[1], At: d.place()}
		case len(d.args) == 2 && strings.EqualFold(d.args[0], "options"):
			im.note(d, "skipped, because mqedge does not use OpenSSL for its connections")
		default:
			im.noteLooser(d, "mqedge does not support this OpenSSL command, so clients that it refuses are accepted")
		}
	}
	return o
}

// joinAlgorithms restricts the settings of a listener to what another site at its address allows, too.
func (im *importer) joinAlgorithms(t, other *configs.TLS, from listen) {
	t.SessionTickets, t.MaxRecordSize = t.SessionTickets && other.SessionTickets, min(t.MaxRecordSize, other.MaxRecordSize)
	if slices.Equal(t.CipherSuites, other.CipherSuites) || t.MinVersion == "1.3" || other.MinVersion == "1.3" {
		return
	}
	suites := func(of *configs.TLS) []uint16 {
		if of.CipherSuites == nil {
			return certs.CipherSuites(certs.DefaultSuites)
		}
		return certs.CipherSuites(of.CipherSuites...)
	}
	theirs := suites(other)
	if convert.SetCipherSuites(t, slices.DeleteFunc(suites(t), func(id uint16) bool { return !slices.Contains(theirs, id) })) {
		im.noteStricter(from.from, "ssl_ciphers differs between the sites at this address, so only the cipher suites that all of them allow are enabled")
	} else {
		im.noteLooser(from.from, "the sites at this address have no cipher suite in common, so all of them get those of the first")
	}
}

// clientCertificates returns a reason if clients cannot be verified as by nginx.
func (im *importer) clientCertificates(s *directive, t *configs.TLS) string {
	verify, d := im.literalValue(s, "ssl_verify_client")
	switch strings.ToLower(verify) {
	case "on":
		t.ClientAuth = "require"
	case "optional":
		t.ClientAuth = "request"
	case "", "off":
		return ""
	case "optional_no_ca":
		im.noteLost(d, "client certificates",
			"mqedge cannot request a client certificate without verifying it, so it requests none")
		return ""
	default:
		return "ssl_verify_client " + convert.Quote(verify) + " is not understood"
	}
	file, from := im.literalValue(s, "ssl_client_certificate")
	more, trusted := im.literalValue(s, "ssl_trusted_certificate")
	switch {
	case file != "" && more != "" && file != more:
		im.noteStricter(trusted, "mqedge has a single CA file, client_ca_file, which is imported from ssl_client_certificate: "+
			"give only this listener a new file with the CAs of both, or their clients are refused")
	case file == "":
		file, from = more, trusted
	}
	if file == "" || from == nil {
		return "ssl_verify_client has no ssl_client_certificate to verify with"
	}
	t.ClientCAFile = im.File(file)
	if crl, at := im.literalValue(s, "ssl_crl"); crl != "" {
		t.ClientCRLFile = im.File(crl)
		if missing := im.MissingCRL(t); missing != "" {
			im.noteLooser(at, "%s", missing)
		}
	}
	if depth := im.soleDirective(s, "ssl_verify_depth"); depth != nil {
		im.noteLooser(depth, unlimitedDepth+"clients with more intermediate CAs")
	}
	return ""
}

// unlimitedDepth begins the notes about ssl_verify_depth and its variants for endpoints.
const unlimitedDepth = "mqedge verifies every certificate in a chain, but does not limit the chain's length, so it also accepts "

// upstreamTLS imports the TLS settings for connections to endpoints. enabledBy is the directive that turns TLS on, and prefix is proxy_ssl
// or grpc_ssl.
func (im *importer) upstreamTLS(s, enabledBy *directive, prefix string, t *target) *configs.UpstreamTLS {
	u := configs.DefaultUpstreamTLS()
	if ca, _ := im.literalValue(s, prefix+"_trusted_certificate"); ca != "" {
		u.CAFile = im.File(ca)
	}
	name, named := "", im.soleDirective(s, prefix+"_name")
	if named != nil {
		name = named.args[0]
	}
	verified := im.flagOn(s, prefix+"_verify", false)
	switch {
	case !verified:
		im.noteStricter(enabledBy, "without %s_verify, nginx accepts any certificate, but mqedge always verifies it: "+
			"set tls.ca_file in the upstream, and tls.server_name if the certificate is not for the endpoint's host", prefix)
	case named == nil && t.isUpstreamBlock:
		name = t.name // the name that nginx verifies
	case named == nil && t.dns != nil:
		name = t.dns.Name
	}
	if crl := im.soleDirective(s, prefix+"_crl"); crl != nil && verified {
		im.noteLooser(crl, "mqedge does not check revocation lists for endpoints, so it connects to an endpoint even if its certificate is "+
			"revoked")
	}
	if depth := im.soleDirective(s, prefix+"_verify_depth"); depth != nil && verified {
		im.noteLooser(depth, unlimitedDepth+"endpoints with more intermediate CAs")
	}
	if convert.IsHost(name) {
		u.ServerName = name
	} else if name != "" {
		im.note(enabledBy, "the name that nginx verifies, %s, is not a host name: "+
			"set tls.server_name in the upstream if the certificate is not for the endpoint's host", convert.Quote(name))
	}
	certificates, keys := s.inherited(prefix+"_certificate"), s.inherited(prefix+"_certificate_key")
	if len(certificates) > 0 && len(keys) > 0 {
		certificate, ok1 := im.pemFile(certificates[0])
		key, ok2 := im.pemFile(keys[0])
		if ok1 && ok2 {
			u.CertFile, u.KeyFile = certificate, key
		}
	}
	for _, d := range s.inherited(prefix + "_server_name") {
		if !strings.EqualFold(strings.Join(d.args, " "), "on") {
			im.Detail(d.place(), "mqedge always sends the server name (SNI) to endpoints")
		}
	}
	return &u
}
