package haproxy

import "testing"

func TestStickinessIsTranslatedOrNoted(t *testing.T) {
	const (
		split  = "stricter than before: clients with the same"
		strict = "hash_key: source_ip hash_strict: true"
	)
	for lines, want := range map[string][]string{
		"balance source\n hash-type consistent\n hash-balance-factor 150": {"hash_key: source_ip", "!hash_strict", "!retry", "1.25 times"},
		"balance source\n hash-balance-factor 150":                        {strict, "retry: false"},
		"stick on src table other if { src 10.0.0.0/8 }":                  {strict, "add a rebalance section", "!" + split},
		"stick on src,ipmask(16)":                                         {strict, split},
		"stick on src\n balance url_param site":                           {strict, split + " url_param"},
		"stick on src\n balance first\n default-server maxconn 10":        {strict},
		"stick on int(1)":                           {"balance: first", "add a rebalance section"},
		"mode http\n cookie id insert":              {"balance: round_robin", split + " cookie"},
		"mode http\n balance uri":                   {"!balance: hash", split + " uri"},
		"balance first\n server c c:1883 id 7":      {"balance: first", "order of their ids"},
		"server c c:1 backup\n server d d:1 backup": {"balance: round_robin", "stricter than before: only the first backup"},
	} {
		wantImport(t, "listen devices\n bind :1883\n "+lines+"\n server a a:1883\n server b b:1883\n", want...)
	}
}

func TestBlanksMayPrecedeAConverter(t *testing.T) {
	const clientID = "req.payload(0,0), mqtt_field_value(connect,client_identifier)"
	for rule, want := range map[string]string{
		"stick on " + clientID:                                          "balance: hash",
		"stick on " + clientID + " table other if TRUE":                 "balance: hash",
		"balance hash " + clientID:                                      "balance: hash",
		"stick on src ipmask(24)":                                       "hash_key: source_net",
		"tcp-request content reject if { " + clientID + " -m beg gw- }": "{client_id: gw-*, refuse: true}",
	} {
		wantImport(t, listenWith(rule+"\n server b 10.0.0.2:1883"), want, "!looser")
	}
}
