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
