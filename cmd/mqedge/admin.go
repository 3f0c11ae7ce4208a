package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/hostaddr"
	"github.com/mqedge/mqedge/internal/resolve"
	"github.com/mqedge/mqedge/internal/tokenfile"
)

// adminFlags are the flags of all commands that contact a running mqedge.
type adminFlags struct {
	cmd                     *cobra.Command
	addr, tokenFile, config string
	origin                  adminOrigin
}

func (f *adminFlags) add(cmd *cobra.Command) {
	f.cmd = cmd
	cmd.Flags().StringVar(&f.addr, "admin", "", fmt.Sprintf("the admin `ADDRESS` of the running mqedge (default: admin.bind in ./%s or %s, or else %s)",
		localConfig, systemConfig, configs.Default().Admin.Bind))
	cmd.Flags().StringVar(&f.tokenFile, "token-file", "", "read the admin token from this `FILE` (default without --admin: admin.token_file in the configuration file)")
	cmd.Flags().StringVarP(&f.config, "config", "c", "", "the configuration `FILE` of the running mqedge, which supplies the admin address and token")
	cmd.MarkFlagFilename("config", "yaml", "yml")
}

// client returns a client for the admin API. Flags override the configuration file. With --admin, no default file is read.
func (f *adminFlags) client() (*admin.Client, error) {
	addr, token := strings.TrimSuffix(strings.TrimPrefix(f.addr, "http://"), "/"), "" // Accept the dashboard's URL too.
	// The address is checked as the client will use it, because the client completes one such as :9901.
	if addr != "" && configs.CheckAuthority(admin.NewClient(addr).Addr()) != nil {
		return nil, &failure{exitUsage, fmt.Errorf("--admin %s: write HOST:PORT, such as %s", f.addr, configs.Default().Admin.Bind)}
	}
	var err error
	switch {
	case f.cmd.Flags().Changed("config"):
		if addr, token, err = f.fromNamedConfig(addr); err != nil {
			return nil, &failure{exitUsage, err}
		}
	case !f.cmd.Flags().Changed("admin"):
		addr, token = f.fromDefaultConfig(firstConfig(localConfig, systemConfig))
	}
	if f.tokenFile != "" {
		if token, err = tokenfile.Read(f.tokenFile); err != nil {
			return nil, err
		}
		f.origin.tokenFlag = true
	}
	c := admin.NewClient(addr)
	c.Token = token
	return c, nil
}

// fromDefaultConfig returns the admin address and the token from a default configuration file. If file is "" or cannot be used, it returns
// the default address and no token.
func (f *adminFlags) fromDefaultConfig(file string) (addr, token string) {
	fallback := configs.Default().Admin.Bind
	if file == "" {
		return fallback, ""
	}
	section, err := trustedAdminSection(file)
	f.origin = adminOrigin{file: file, fileErr: err}
	if err != nil {
		return fallback, ""
	}
	f.origin.citeBind = section.Bind != fallback
	return section.Bind, f.readableToken(section)
}

// readableToken returns the admin token if this user can read its file, or else the read-only token, or else "".
func (f *adminFlags) readableToken(section configs.Admin) (token string) {
	if section.TokenFile != "" {
		token, f.origin.tokenErr = readConfiguredToken(section.TokenFile)
	}
	f.origin.hasToken = token != ""
	if token == "" && section.ReadTokenFile != "" {
		// The error is dropped, because tokenErr already explains a refused request.
		token, _ = readConfiguredToken(section.ReadTokenFile)
	}
	return token
}

// runRequest calls request with an admin client, and with a context that Ctrl-C cancels. The error is a [failure], which has an exit code.
func (f *adminFlags) runRequest(request func(context.Context, *admin.Client) error) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c, err := f.client()
	if err == nil {
		err = request(ctx, c)
	}
	if failed, ok := errors.AsType[*failure](err); ok {
		return failed
	}
	if err == nil {
		f.origin.noteDefaultAddress(f.cmd.ErrOrStderr())
		return nil
	}
	return &failure{code: exitFailed, err: f.origin.explain(err)}
}

// trustedAdminSection returns the admin section of a default configuration file. A planted ./mqedge.yaml could name any file as the token,
// and have it sent to any address. So that file needs a trusted owner, and the address must be on this host.
func trustedAdminSection(file string) (configs.Admin, error) {
	if file == localConfig && !hasTrustedOwner(file) {
		return configs.Admin{}, errors.New("the file belongs to another user")
	}
	section, _, bindKnown := configs.LoadAdmin(file)
	if !bindKnown {
		return configs.Admin{}, errAdminUnreadable
	}
	return section, checkAdminBind(section.Bind)
}

// checkAdminBind returns why a command cannot use an admin.bind to reach an edge on this host.
func checkAdminBind(bind string) error {
	host, port, err := net.SplitHostPort(bind)
	switch {
	case bind == "":
		return errAdminOff
	case err != nil || port == "0":
		return errors.New("admin.bind has no fixed port")
	case !isLocal(host):
		return errors.New("admin.bind is not an address of this host")
	}
	return nil
}

// hasTrustedOwner reports whether a file belongs to root, to the user, or to the user who has called sudo.
func hasTrustedOwner(file string) bool {
	info, err := os.Lstat(file)
	if err != nil {
		return false
	}
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner == 0 || owner == os.Geteuid() || strconv.Itoa(owner) == os.Getenv("SUDO_UID")
}

// isLocal reports whether the host of a bind address is this host.
func isLocal(host string) bool {
	ips, err := resolve.Addresses(context.Background(), cmp.Or(host, "0.0.0.0"))
	return err == nil && !slices.ContainsFunc(ips, isRemote)
}

// isRemote reports whether an address is not one of this host.
func isRemote(ip netip.Addr) bool {
	if ip = ip.Unmap(); ip.IsLoopback() || ip.IsUnspecified() { // The usual admin address needs no list of the interfaces.
		return false
	}
	return !hostaddr.IsOwn(ip.WithZone(""), hostaddr.All())
}

// readConfiguredToken is like [tokenfile.Read], for a file that the configuration names. That file must be regular and not empty.
func readConfiguredToken(file string) (string, error) {
	if err := checkRegular(file); err != nil {
		return "", err
	}
	token, err := tokenfile.Read(file)
	if err == nil && token == "" {
		return "", fmt.Errorf("%s is empty", file)
	}
	return token, err
}
