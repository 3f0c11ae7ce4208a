// Package rolling parses the arguments of `mqedge rolling-restart`, and runs the operator's restart command. For example, in
//
//	mqedge rolling-restart node1=10.0.0.11 -- ssh {} systemctl restart emqx
//
// [Parse] finds the [Node] node1 and the [Command] after "--", and [Command.For] replaces {} with 10.0.0.11. If the operator has given no
// arguments, [ExampleFor] suggests such a line for the edge's own nodes.
//
// Only the command line uses this package. The restart command runs on the operator's machine and with the operator's rights, and an edge
// never runs it.
package rolling

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// validValue keeps a value from being read as an option, or by the remote shell of ssh.
var validValue = regexp.MustCompile(`^[A-Za-z0-9@._:][A-Za-z0-9@._:-]*$`)

// ErrNoNodes is the error of [Parse] for a command line without a node.
var ErrNoNodes = errors.New("rolling-restart needs at least one NODE")

// Node is an argument NODE[=VALUE].
type Node struct {
	Name  string // As the operator has typed it.
	Value string // It replaces {} in the command.
}

// String returns the argument.
func (n Node) String() string {
	if n.Value == n.Name {
		return n.Name
	}
	return n.Name + "=" + n.Value
}

// Parse divides the arguments into nodes and a command. Dash is the number of arguments before "--", or -1 without one.
func Parse(args []string, dash int) ([]Node, Command, error) {
	if dash == 0 || len(args) == 0 {
		return nil, nil, ErrNoNodes
	}
	if dash < 0 || dash == len(args) {
		return nil, nil, errors.New("rolling-restart needs -- after the nodes, and then the command that restarts one")
	}
	var nodes []Node
	for _, arg := range args[:dash] {
		name, value, hasValue := strings.Cut(arg, "=")
		if !hasValue {
			value = name
		}
		if name == "" || !validValue.MatchString(value) {
			return nil, nil, fmt.Errorf("%q is not valid: write NODE=VALUE, where VALUE has only letters, digits and @._:-, and does not begin with -", arg)
		}
		nodes = append(nodes, Node{Name: name, Value: value})
	}
	return nodes, args[dash:], nil
}
