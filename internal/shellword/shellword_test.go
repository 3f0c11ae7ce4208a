package shellword

import "testing"

func TestOnlyWordsThatAShellWouldChangeAreQuoted(t *testing.T) {
	for text, want := range map[string]string{
		"emqx@10.0.0.1": "emqx@10.0.0.1", "a,b-1": "a,b-1", "10240 65535": "'10240 65535'", "it's": `'it'\''s'`, "": "''",
		"[::1]:9901": "'[::1]:9901'", "*.pem": "'*.pem'", "~/a": "'~/a'", "{a,b}": "'{a,b}'",
	} {
		if got := Quote(text); got != want {
			t.Errorf("Quote(%q) = %s, want %s", text, got, want)
		}
	}
}

func TestAPathDoesNotLookLikeAnOption(t *testing.T) {
	for name, want := range map[string]string{"-a.pem": "./-a.pem", "-": "./-", "-a b": "'./-a b'", "/etc/-a": "/etc/-a"} {
		if got := Path(name); got != want {
			t.Errorf("Path(%q) = %s, want %s", name, got, want)
		}
	}
}
