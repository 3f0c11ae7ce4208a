package convert

import (
	"fmt"
	"testing"
)

func TestARewriteDividesPathsByWhatHappensToThem(t *testing.T) {
	for _, c := range []struct{ expression, replacement, paths, want string }{
		{`^/ws(.*)`, "/mqtt$1", "/*", "[{/ws /mqtt} {/ws/* /mqtt/*} {/ws* } {/* /*}]"},
		{`^/ws(/|$)(.*)`, "/$2", "/ws/a*", "[{/ws/a /a} {/ws/a/* /a/*} {/ws/a* }]"},
		{`^/ws/?$`, "/mqtt", "/ws*", "[{/ws /mqtt} {/ws/ /mqtt} {/ws* /ws*}]"},
		{`/ws/(.*)`, "/$1", "/a/*", "[{/a/*/ws/* } {/a/ws/* } {/a/* /a/*}]"},
		{`^`, "/mqtt", "/*.php", "[{/*.php /mqtt}]"},
		{`^/(.*)`, "/a/$1/b", "/*", "[{/ /a//b} {/* }]"},
	} {
		if got := fmt.Sprint(NewRewrite(c.expression, c.replacement).Changes(c.paths)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestARewriteThatSamplesCannotDescribeIsNotTranslated(t *testing.T) {
	for _, c := range [][2]string{
		{`^/ws/(\d+)`, "/$1"}, {`^/(a|b)`, "/"}, {`^/ws/(.*)/x`, "/$1"}, {`^/w.`, "/"}, {`^/wss?`, "/"}, {`(?i)^/ws`, "/"}, {`^/ws(`, "/"},
		{`^/ws`, "/mqtt?a=1"}, {`^/ws`, "/$host"},
	} {
		if NewRewrite(c[0], c[1]) != nil {
			t.Errorf("%q is translated", c)
		}
	}
}
