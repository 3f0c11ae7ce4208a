package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// errNoAddress means that the file given with -c has no usable admin address.
var errNoAddress = errors.New("cannot find the admin address")

// fromNamedConfig returns the admin address and the token from the file that -c names. With --admin it returns givenAddr, whatever is wrong
// with the file. Otherwise it fails rather than guess, because another mqedge may listen on the default address.
func (f *adminFlags) fromNamedConfig(givenAddr string) (addr, token string, err error) {
	if f.config == "" {
		return "", "", errEmptyConfigName
	}
	section, problems, bindKnown := configs.LoadAdmin(f.config)
	f.origin = adminOrigin{file: f.config, citeBind: true, addrFlag: f.cmd.Flags().Changed("admin")}
	if f.origin.addrFlag {
		return givenAddr, f.readableToken(section), nil
	}
	// Distrust a default Bind if the file has problems: it also results from a misspelt admin section, or another program's file.
	hasCustomBind := bindKnown && section.Bind != configs.Default().Admin.Bind
	if i := slices.IndexFunc(problems, mayAffectAddress); i >= 0 && !hasCustomBind {
		return "", "", fmt.Errorf("%w: %s\ncorrect that, or give the edge's address with --admin", errNoAddress, admin.Printable(problems[i].String()))
	}
	if err := checkAdminBind(section.Bind); err != nil {
		return "", "", fmt.Errorf("%w in %s: %w\ngive the edge's address with --admin", errNoAddress, f.config, err)
	}
	return section.Bind, f.readableToken(section), nil
}

// clientAfterUpgrade supports an upgrade that changes admin.bind: --admin gives the old process's address, and the file in -c has the new
// address. It returns a client for the new address, or nil unless both flags are set and that address is usable.
func (f *adminFlags) clientAfterUpgrade(current *admin.Client) *admin.Client {
	if !f.origin.addrFlag {
		return nil
	}
	section, _, bindKnown := configs.LoadAdmin(f.config)
	if !bindKnown || checkAdminBind(section.Bind) != nil {
		return nil
	}
	next := admin.NewClient(section.Bind)
	next.Token = cmp.Or(f.readableToken(section), current.Token) // --token-file may name the token of the previous configuration.
	return next
}

// noteOtherConfig prints a note if -c names another file than the edge reads, because the user may expect a reload or an upgrade to load
// the named file. The mismatch is not an error, because an edge in a container has the same file under another path.
func (f *adminFlags) noteOtherConfig(ctx context.Context, c *admin.Client) {
	if f.config == "" {
		return
	}
	s, _ := c.Status(ctx) // After an error there is no note, and the command's own request explains more.
	if edgeFile := s.Version.ConfigFile; edgeFile != "" && !isSameFile(edgeFile, f.config) {
		note := fmt.Sprintf("the edge reads %s, with which it was started. -c %s only tells this command where the edge is.",
			admin.Printable(edgeFile), f.config)
		fmt.Fprint(f.cmd.ErrOrStderr(), terminal.Hanging("note: ", note, textWidth()))
	}
}

func isSameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}
