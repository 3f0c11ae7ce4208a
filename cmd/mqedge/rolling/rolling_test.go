package rolling

import (
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEachPlaceholderBecomesTheValueOrTheName(t *testing.T) {
	nodes, command, err := Parse([]string{"emqx@10.0.0.1", "[::1]:1883=host_2-a:22", "ssh", "{}", "restart {}/{} $HOME"}, 2)
	must.Succeed(t, err)
	for i, value := range []string{"emqx@10.0.0.1", "host_2-a:22"} {
		want := Command{"ssh", value, "restart " + value + "/" + value + " $HOME"}
		if got := command.For(nodes[i]); !slices.Equal(got, want) {
			t.Errorf("the command for %s is %q, want %q", nodes[i], got, want)
		}
	}
}

func TestAValueCannotBeAnOptionOrShellSyntax(t *testing.T) {
	for _, arg := range []string{"", "=a", "a=", "a=-oProxyCommand", "a=b;c", "a=b c", "a=$b", "a=b=c", "a=../b", "a=b\n", "a=ä", "a;b"} {
		if _, _, err := Parse([]string{arg, "true"}, 1); err == nil {
			t.Errorf("%q is accepted", arg)
		}
	}
}

func TestNodesAndACommandAreRequired(t *testing.T) {
	for _, dash := range []int{-1, 0, 2} {
		if _, _, err := Parse([]string{"a", "b"}, dash); err == nil {
			t.Errorf("two arguments with -- at %d are accepted", dash)
		}
	}
}
