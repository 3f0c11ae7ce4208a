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

// errNoAddress is part of the error for a file that -c names, and that does not say where the edge is.
var errNoAddress = errors.New("cannot find the admin address")

// named returns the address and the token of the file that -c names. With --admin it returns that address, whatever is wrong with the file.
// Otherwise it fails rather than guess, because the default address may be that of another mqedge than the user has named.
func (f *adminFlags) named(givenAddr string) (addr, token string, err error) {
	if f.config == "" {
		return "", "", errEmptyConfigName
	}
	section, problems, known := configs.LoadAdmin(f.config)
	f.origin = adminOrigin{file: f.config, ownAddr: true, addrFlag: f.cmd.Flags().Changed("admin")}
	if f.origin.addrFlag {
		return givenAddr, f.tokenOf(section), nil
	}
	// The default may be all that is left of a misspelt section, or of a file that is for another program.
	isCertain := known && section.Bind != configs.Default().Admin.Bind
	if i := slices.IndexFunc(problems, hidesAddress); i >= 0 && !isCertain {
		return "", "", fmt.Errorf("%w: %s\ncorrect that, or give the edge's address with --admin", errNoAddress, admin.Printable(problems[i].String()))
	}
	if err := checkAdminBind(section.Bind); err != nil {
		return "", "", fmt.Errorf("%w in %s: %w\ngive the edge's address with --admin", errNoAddress, f.config, err)
	}
	return section.Bind, f.tokenOf(section), nil
}

// nextClient returns a client of the address in the file that -c names, if --admin has given the present one. Otherwise it returns nil.
func (f *adminFlags) nextClient(present *admin.Client) *admin.Client {
	if !f.origin.addrFlag {
		return nil
	}
	section, _, known := configs.LoadAdmin(f.config)
	if !known || checkAdminBind(section.Bind) != nil {
		return nil
	}
	next := admin.NewClient(section.Bind)
	next.Token = cmp.Or(f.tokenOf(section), present.Token) // --token-file may name the token of the previous configuration.
	return next
}

// noteOtherConfig is for the commands that make the edge read its configuration. With -c, the user may expect it to read that file.
// It cannot refuse, because a container has the same file under another path.
func (f *adminFlags) noteOtherConfig(ctx context.Context, c *admin.Client) {
	if f.config == "" {
		return
	}
	s, _ := c.Status(ctx) // After an error there is no note, and the command's own request explains more.
	if own := s.Version.ConfigFile; own != "" && !isSameFile(own, f.config) {
		note := fmt.Sprintf("the edge reads %s, with which it was started. -c %s only tells this command where the edge is.", admin.Printable(own), f.config)
		fmt.Fprint(f.cmd.ErrOrStderr(), terminal.Hanging("note: ", note, textWidth()))
	}
}

func isSameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}
