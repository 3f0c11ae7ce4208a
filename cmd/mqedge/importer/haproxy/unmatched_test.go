package haproxy

import "testing"

func TestASampleWithoutAValueNeverMatches(t *testing.T) {
	tls := ":8883 ssl crt " + folder(t) + "/certs/both.pem"
	for sample, bind := range map[string]string{
		"ssl_fc_sni": ":1883", "req.ssl_sni": tls, "fc_pp_authority": tls, "ssl_c_s_dn(cn)": tls + " accept-proxy",
	} {
		inRule := withBackends("use_backend other if { "+sample+" a }", "", "")
		for _, text := range []string{inRule, withMap(t, sample+",map(FILE,other)", "a other\n")} {
			wantImport(t, boundTo(bind, text), "never matched", "upstream: main", "!upstream: other", "!looser")
		}
	}
}

func TestASampleThatSomeClientsHaveGetsNoNote(t *testing.T) {
	tls := "bind :8883 ssl crt " + folder(t) + "/certs/both.pem"
	for sample, line := range map[string]string{"ssl_fc_sni": tls, "fc_pp_authority": "tcp-request connection expect-proxy layer4"} {
		text := withBackends(line+"\n use_backend other if { "+sample+" a }", "", "")
		wantImport(t, text, "{sni: a, upstream: other}", "!never matched", "!looser")
	}
}

func TestTheClientsServerNameDoesNotStandForThatOfAProxyHeader(t *testing.T) {
	bind := ":8883 accept-proxy ssl crt " + folder(t) + "/certs/both.pem"
	wantImport(t, boundTo(bind, withBackends("use_backend other if { fc_pp_authority a }", "", "")), "looser than before")
}

func TestFlagsAfterASpaceInASampleGetANote(t *testing.T) {
	wantImport(t, webWith("http-request deny if { hdr(host), lower -m beg a }", ""), "stricter than before: this test never", "!looser")
	const rule = "use_backend other if { req.payload(0,0), mqtt_field_value(connect,username) "
	wantImport(t, withBackends(rule+"-m beg a }", "", ""), "looser than before: this test never matched")
	wantImport(t, withBackends(rule+"-m str a }", "", ""), "{username: a, upstream: other}", "!looser")
}

func TestAMapCanMatchAFalseBoolean(t *testing.T) {
	tls := ":8883 ssl crt " + folder(t) + "/certs/both.pem"
	wantImport(t, boundTo(tls, withMap(t, "ssl_c_used,map(FILE)", "0 other\n")), "looser than before", "!never matched")
}
