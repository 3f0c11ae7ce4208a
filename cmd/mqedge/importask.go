package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

const importAsking = `The import contacts no server unless you add --ask, or a flag that implies it:
--live-moves, --username or --password-file. With --ask, the import tests the endpoints
that may be MQTT brokers, as mqedge init does. It writes the protocol, health checks
and node names that these tests confirm. The tests publish a few messages, and cause at
most one failed login on each host.`

// askFlags are --ask and the related flags, with which an import probes the brokers.
type askFlags struct {
	ask           bool
	liveMoves     bool
	sessionExpiry string
	credentials   loginFlags
	nodePorts     nodePortsFlag
}

// importFunc converts the files of the command line.
type importFunc func(convert.Options) (*convert.Result, error)

func (f *askFlags) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.ask, "ask", false, "test the endpoints that may be MQTT brokers, to choose health checks and node names")
	cmd.Flags().BoolVar(&f.liveMoves, "live-moves", false, "configure live moves, which keep devices connected while their node is drained; implies --ask")
	cmd.Flags().StringVar(&f.sessionExpiry, "session-expiry", "", sessionExpiryUsage)
	cmd.Flags().Var(&f.nodePorts, "node-ports", "say which `PORTS` of a host belong to the same node, if EMQX does not report its node names; 1883+8883,1884+8884 means two nodes with two ports each; can be repeated")
	f.credentials.add(cmd)
}

// run imports the files, and probes the endpoints if the flags say so.
//
// The first import only yields the endpoints to probe. A second one gets the protocols that were found, because the importer's translation
// of access rules, hashes and timeouts depends on them, and only the importer can tell that the result is not looser than the original.
func (f *askFlags) run(cmd *cobra.Command, files []string, o convert.Options, convertFiles importFunc) (*convert.Result, error) {
	if err := checkSessionExpiry(starter.Setup{LiveMoves: f.liveMoves, SessionExpiry: f.sessionExpiry}); err != nil {
		return nil, err
	}
	say := func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }
	login, err := f.credentials.readAbsolute(say)
	if err != nil {
		return nil, err
	}
	if probes := f.ask || f.liveMoves || !login.IsAnonymous(); !probes {
		return f.nodePorts.importOffline(say, o, convertFiles)
	}
	if f.liveMoves && o.Protocol == "tcp" {
		return nil, errors.New("--live-moves needs listeners that read MQTT: remove --protocol tcp")
	}
	if err := checkRereadable(files); err != nil {
		return nil, err
	}
	first, err := convertFiles(o)
	if err != nil || first.YAML == nil {
		return first, err
	}
	if err := f.nodePorts.check(&first.Config); err != nil {
		return first, err
	}
	choices := survey.Options{Say: say, Login: login, LiveMoves: f.liveMoves, SessionExpiry: f.sessionExpiry, NodePorts: f.nodePorts.groups}
	choices.AdviseRetry = func(retry survey.Login) { adviseImportAgain(say, login, retry) }
	brokers := survey.AskBrokers(cmd.Context(), choices, first)
	o.SpeakMQTT, o.SpeakOther = brokers.Confirm(first), brokers.Refute(first)
	o.Complete = func(c *configs.Config, comments map[string]string) convert.Findings {
		return brokers.Complete(cmd.Context(), choices, c, comments)
	}
	return convertFiles(o)
}

func checkRereadable(files []string) error {
	for _, file := range files {
		if convert.IsPipe(file) {
			return fmt.Errorf("%s is a pipe, but --ask and --live-moves read it twice: save its content in a file", file)
		}
	}
	return nil
}
