package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/extend"
	"github.com/mqedge/mqedge/cmd/mqedge/nodenames"
	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
)

// initFrom is a run of `init --from FILE`, which adds features such as gossip or live moves to an existing configuration. It leaves FILE
// unchanged, and writes the result to FILE.new.
type initFrom struct {
	file    string
	setup   starter.Setup
	offline bool
	report  initReport
}

func (x *initFrom) run(cmd *cobra.Command, args []string, credentials loginFlags) (err error) {
	if x.report.login, err = x.readLogin(credentials); err != nil {
		return err
	}
	if err := x.completeSetup(cmd, args); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := x.extend(ctx); err != nil {
		return &failure{exitFailed, fmt.Errorf("%w\nnothing was written", err)}
	}
	return nil
}

// readLogin keeps the password file's path relative if the configuration is in the current directory. Paths in a configuration are relative
// to its directory, so that directory can then be moved or copied to another edge.
func (x *initFrom) readLogin(credentials loginFlags) (survey.Login, error) {
	if filepath.Dir(x.file) == "." && filepath.IsLocal(credentials.passwordFile) {
		return credentials.read()
	}
	return credentials.readAbsolute(x.report.say)
}

// completeSetup adds the ports to the setup, and reports mistakes in the command line.
func (x *initFrom) completeSetup(cmd *cobra.Command, args []string) error {
	s := &x.setup
	addsSomething := s.Discovers() || len(s.Hooks) > 0 || s.LiveMoves || s.FastFailover || !x.report.login.IsAnonymous()
	switch {
	case x.file == "":
		return errEmptyConfigName
	case slices.ContainsFunc([]string{"bind", "cert", "key"}, cmd.Flags().Changed):
		return errors.New("--from keeps the listeners of the file: remove --bind, --cert and --key")
	case len(args) > 0 && !s.HasAgents():
		return errors.New("--from takes the nodes from the file: remove " + shellWord(args[0]))
	case !addsSomething:
		return errors.New("--from needs something to add: --gossip, --docker, --hooks, --live-moves, --fast-failover, or --username with --password-file")
	}
	if err := errors.Join(checkSessionExpiry(*s), checkGrace(*s), completeGossip(s, args)); err != nil {
		return err
	}
	// Validate the addresses in the flags by checking the files that a plain init would write. Those files need a node, so use a dummy.
	sample := *s
	chooseBind(&sample, false)
	sample.Nodes, sample.NodePorts = []string{"127.0.0.1:1883"}, [][]int{{1883}}
	return checkConfigurations(sample)
}

// extend writes and reports the new files. A site is the configuration together with the files of its agents and sidecars.
func (x *initFrom) extend(ctx context.Context) error {
	site, err := extend.Open(x.file, x.setup, x.report.say)
	if err != nil {
		return err
	}
	recommended, err := x.recommendSettings(ctx, site)
	if err != nil {
		return err
	}
	var inOrder []survey.Settings
	for _, name := range slices.Sorted(maps.Keys(recommended)) {
		inOrder = append(inOrder, recommended[name])
	}
	site.AddSettings(recommended, x.report.recordLiveMoveTest(x.file, inOrder...))
	if x.setup.FastFailover {
		x.adviseFastFailover(recommended)
	}
	isRemoteNode := func(address string) bool { return !isLocalHost(survey.LookUpHosts(ctx, []string{address})[0]) }
	var added additions
	if x.setup.Discovers() {
		if added.services, err = site.AddDiscovery(isRemoteNode); err != nil {
			return err
		}
	}
	if len(x.setup.Hooks) > 0 {
		if added.hookFiles, err = site.AddHooks(isRemoteNode); err != nil {
			return err
		}
	}
	if added.outputs, err = site.Outputs(); err != nil {
		return err
	}
	// An existing key is kept, because other hosts may have it already.
	addsGossip := x.setup.Discovers() && site.Config().Gossip == nil
	if key := site.Path(gossipKeyFile); addsGossip && !isPresent(key) {
		added.keyFile, added.keyOwner = key, x.file
	}
	if err := added.write(); err != nil {
		return err
	}
	x.printSummary(site, added)
	x.adviseRetry(added, needsEdgeForNodes(site.Config()))
	return nil
}

// recommendSettings probes the nodes, and returns the settings that work with them, by upstream name. It returns nil if nothing depends on
// the nodes, or if the file is not an edge's.
func (x *initFrom) recommendSettings(ctx context.Context, site *extend.Site) (map[string]survey.Settings, error) {
	s := x.setup
	if unknown := nodenames.UnknownPorts(site.Config(), slices.Concat(s.NodePorts...)); len(unknown) > 0 && !site.NeedsPorts() {
		return nil, fmt.Errorf("no endpoint in %s has the port %d: leave the ports out, and add new nodes to the agent's file", x.file, unknown[0])
	}
	dependsOnNodes := s.LiveMoves || s.FastFailover || !x.report.login.IsAnonymous() || site.LacksNames()
	if !dependsOnNodes || !site.IsEdge() {
		return nil, nil
	}
	recommended := survey.Recommend(ctx, site.Config(), survey.Options{
		Say: x.report.say, AdviseRetry: x.report.recordRetry, Login: x.report.login, Offline: x.offline,
		NodePorts: s.NodePorts, FastFailover: s.FastFailover, Announced: x.announcedNodes(ctx, site.Config()),
		LiveMoves: s.LiveMoves, SessionExpiry: s.SessionExpiry, Grace: s.Grace, Hooks: len(s.Hooks) > 0,
	})
	if ctx.Err() != nil {
		return nil, errors.New("interrupted")
	}
	return recommended, nil
}
