package main

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
)

// takesClientID allows one argument, which stands for --client-id, and sets that flag.
func takesClientID(cmd *cobra.Command, args []string) error {
	if err := takes(0, 1)(cmd, args); err != nil || len(args) == 0 {
		return err
	}
	id, flag := args[0], cmd.Flag("client-id")
	switch {
	case id == "":
		return errors.New("the client id is empty")
	case flag.Changed && flag.Value.String() != id:
		return errors.New("two client ids were given: write CLIENT_ID or --client-id ID")
	}
	noteAddressAsID(cmd, id)
	return cmd.Flags().Set(flag.Name, id)
}

// noteAddressAsID warns an operator who gives an address as the argument, and would conclude that it has no clients.
func noteAddressAsID(cmd *cobra.Command, id string) {
	ip, _, _ := strings.Cut(id, "/")
	if _, err := netip.ParseAddr(ip); err != nil {
		return
	}
	note := "the argument is a client id, although it looks like an address."
	if cmd.Flag("address") != nil {
		note += " To select clients by their address, write --address before it."
	}
	fmt.Fprint(cmd.ErrOrStderr(), terminal.Hanging("note: ", note, textWidth()))
}
