package haproxy

import "testing"

func TestAnIPv6BindThatWouldTakeTheClientsOfAnIPv4BindIsLooser(t *testing.T) {
	const server = "\n server a 10.0.0.1:1883\n"
	wantImport(t, "listen six\n bind :::1883"+server+"listen four\n bind :1883"+server, "looser than before: this listener would also get")
	wantImport(t, "listen six\n bind [::1]:1883"+server+"listen four\n bind :1883"+server, "!than before")
	wantImport(t, "listen both\n bind :::1883\n bind :1883"+server, "!looser")
}

func TestTheTCP6PrefixBindsIPv6(t *testing.T) {
	wantImport(t, boundTo("tcp6@:1883", withBackends("", "", "")), "[::]:1883")
}

func TestARateLimitKeepsTheDefaultQueue(t *testing.T) {
	wantImport(t, listenWith("rate-limit sessions 4"), "connect_rate: {per_second: 4}")
}
