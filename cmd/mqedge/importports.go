package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/nodenames"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

var errNotAPort = errors.New("not a port")

// nodePortsFlag is the value of --node-ports.
type nodePortsFlag struct {
	texts  []string
	groups [][]int // The ports of each node.
}

func (f *nodePortsFlag) String() string { return strings.Join(f.texts, ",") }
func (f *nodePortsFlag) Type() string   { return "ports" }

func (f *nodePortsFlag) Set(text string) (err error) {
	f.texts = append(f.texts, text)
	f.groups, err = parseNodePorts(f.texts)
	if text == "" || errors.Is(err, errNotAPort) {
		return errors.New("join the ports of a node by +, and separate nodes by commas, such as 1883+8883,1884+8884")
	}
	return err
}

// check finds a mistyped port, which would leave the intended one out of its node.
func (f *nodePortsFlag) check(c *configs.Config) error {
	if unknown := nodenames.UnknownPorts(c, slices.Concat(f.groups...)); len(unknown) > 0 {
		return fmt.Errorf("--node-ports: no imported broker has the port %d: list only ports of the servers in the file", unknown[0])
	}
	return nil
}

// importOffline converts the files without contacting the brokers, and names the nodes if --node-ports is set.
func (f *nodePortsFlag) importOffline(say survey.SayFunc, o convert.Options, convertFiles importFunc) (*convert.Result, error) {
	if len(f.groups) == 0 {
		return convertFiles(o)
	}
	o.Complete = func(c *configs.Config, _ map[string]string) convert.Findings {
		survey.NameWithoutAsking(survey.Options{Say: say, NodePorts: f.groups}, c)
		return convert.Findings{}
	}
	result, err := convertFiles(o)
	if err != nil || result.YAML == nil {
		return result, err
	}
	return result, f.check(&result.Config)
}
