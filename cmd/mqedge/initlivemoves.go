package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// init writes the section live_move only for nodes that it has tested. Otherwise it prints an init --from that tests them later.

const graceUsage = "the `DURATION` for live_move.grace, such as 1s, which EMQX 6 needs to move devices with a clean session; " +
	"shared subscriptions can then lose messages"

func checkGrace(s starter.Setup) error {
	if s.Grace == "" {
		return nil
	}
	if !s.LiveMoves {
		return errors.New("--grace is only for live moves: add --live-moves")
	}
	grace, err := configs.ParseDuration(s.Grace)
	if err != nil || grace < time.Second || grace > time.Hour {
		return errors.New(`--grace needs a duration from 1s to 1h: write 1s, or leave it out for grace: "off"`)
	}
	return nil
}

// recordLiveMoveTest returns the command that tests the nodes of a file, and remembers to print it if some settings are untested.
func (r *initReport) recordLiveMoveTest(file string, all ...survey.Settings) string {
	login := r.login
	i := slices.IndexFunc(all, func(s survey.Settings) bool { return s.Untested })
	if i >= 0 {
		login = all[i].TestLogin
	}
	command := initFromCommand(file, slices.Concat([]string{"--live-moves"}, r.liveMoveFlags, login.Flags()))
	if i >= 0 {
		r.liveMoveTest = command
	}
	return command
}

// liveMoveAdvice returns a paragraph on how to get the section live_move into a file, or "" if that needs no further command.
func (r *initReport) liveMoveAdvice(file string, discovers bool) string {
	if r.liveMoveTest == "" {
		return ""
	}
	const lack = "Most MQTT 3 devices still reconnect in a drain. "
	if isRetryToo := r.retryLogin != nil && r.retryCommand(file) == "  "+r.liveMoveTest; isRetryToo {
		return lack + "The init --from below tests the nodes, and adds live_move."
	}
	condition := "the nodes respond and allow the test"
	if discovers {
		condition = "the edge runs and lists all nodes"
	}
	return fmt.Sprintf("%sOnce %s, this command tests them, and adds live_move:\n  %s", lack, condition, r.liveMoveTest)
}

// announcedNodes asks the running edge for the nodes that it has from gossip or Kubernetes, because the file has no addresses for them.
// The result is for [survey.Options.Announced].
func (x *initFrom) announcedNodes(ctx context.Context, c *configs.Config) map[string]map[string]string {
	if x.offline || !x.setup.LiveMoves || !needsEdgeForNodes(c) {
		return nil
	}
	status, err := statusOfEdge(ctx, c.Admin)
	if err != nil {
		x.report.say("cannot ask the running edge for its nodes: %s", admin.Printable(err.Error()))
		return nil
	}
	announced := make(map[string]map[string]string)
	for _, u := range status.Upstreams {
		if config := c.Upstreams[u.Name]; config == nil || !hasAnnouncedNodes(config) {
			continue
		}
		announced[u.Name] = make(map[string]string)
		for _, e := range u.Endpoints {
			if e.Absent == "" {
				announced[u.Name][e.Address] = e.Node
			}
		}
	}
	return announced
}

func needsEdgeForNodes(c *configs.Config) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Upstreams)), hasAnnouncedNodes)
}

func hasAnnouncedNodes(u *configs.Upstream) bool { return u.Gossip != "" || u.Kubernetes != nil }

func statusOfEdge(ctx context.Context, section configs.Admin) (admin.Status, error) {
	if err := checkAdminBind(section.Bind); err != nil {
		return admin.Status{}, err
	}
	client := admin.NewClient(section.Bind)
	client.Token = new(adminFlags).readableToken(section)
	return client.Status(ctx)
}
