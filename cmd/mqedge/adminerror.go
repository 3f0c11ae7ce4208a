package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// errAdminUnreadable means that the admin section of a file cannot be read. [adminOrigin.cause] finds the reason.
var errAdminUnreadable = errors.New("it cannot be read: mqedge check shows why")

var errAdminOff = errors.New("admin.bind is off")

// adminOrigin records where a command got the admin address and the token, so that a failed request can be traced to a mistake in the
// configuration file. The zero value means that no file was involved.
type adminOrigin struct {
	file     string
	fileErr  error // Why the file was ignored, or nil.
	citeBind bool  // Errors say that the address comes from admin.bind. Set if the user passed -c, or if admin.bind differs from the default.
	hasToken bool  // admin.token_file was read.
	tokenErr error // Why the token file in the configuration cannot be used.

	addrFlag, tokenFlag bool // --admin and --token-file replace what the file says.
}

// explain returns the error of a request, with its cause if that is in the configuration file.
func (o adminOrigin) explain(err error) error {
	if err == nil || o.file == "" {
		return err
	}
	if suggestsWrongAddress(err) && !o.addrFlag {
		return o.explainAddress(err)
	}
	if admin.ConcernsToken(err) && !o.tokenFlag {
		return o.explainToken(err)
	}
	return err
}

// noteDefaultAddress prints a note after a successful request if the file was unreadable. The request then went to the default address,
// where another mqedge may listen.
func (o adminOrigin) noteDefaultAddress(w io.Writer) {
	if errors.Is(o.fileErr, errAdminUnreadable) {
		fmt.Fprintf(w, "note: this is the mqedge at the default address %s, because %s cannot be used: %v\n",
			configs.Default().Admin.Bind, o.file, o.cause(mayAffectAddress))
	}
}

// suggestsWrongAddress reports whether the request got no response, or got one from a program other than mqedge.
func suggestsWrongAddress(err error) bool {
	_, unanswered := errors.AsType[*admin.UnansweredError](err)
	return unanswered || errors.Is(err, admin.ErrOtherProgram)
}

func (o adminOrigin) explainAddress(err error) error {
	if o.citeBind {
		return fmt.Errorf("%w\nthe address is admin.bind in %s; if that has changed since the last reload, add --admin with the previous one", err, o.file)
	}
	if cause := o.cause(mayAffectAddress); cause != nil {
		return fmt.Errorf("%w\nthe default address was tried, because %s cannot be used: %w", err, o.file, cause)
	}
	return err
}

// explainToken explains an error that mentions the admin token. Either the edge has only rejected the request for lack of the right token,
// or its response reports something else too, such as a failed reload.
func (o adminOrigin) explainToken(err error) error {
	isOnlyTokenRejection := admin.AsksForToken(err)
	if o.hasToken && isOnlyTokenRejection {
		return fmt.Errorf("%w\nthe edge has refused the token of admin.token_file in %s; if that key has changed since the last reload, pass the previous file",
			err, o.file)
	}
	if o.hasToken {
		return err
	}
	cause := o.tokenErr
	if cause == nil {
		cause = o.cause(mayAffectAdmin)
	}
	if cause == nil {
		return err
	}
	cause = fmt.Errorf("cannot get the admin token from %s: %w", o.file, cause)
	if errors.Is(cause, fs.ErrPermission) {
		cause = fmt.Errorf("%w: use sudo", cause)
	}
	if isOnlyTokenRejection {
		return cause
	}
	return errors.Join(err, cause) // The response says more, such as all mistakes that a reload has found.
}

// cause returns why the file was ignored, or else its first relevant problem, or nil. It validates the whole file, which can be slow, so
// call it only after something has failed.
func (o adminOrigin) cause(relevant func(configs.Problem) bool) error {
	if o.fileErr != nil && !errors.Is(o.fileErr, errAdminUnreadable) {
		return o.fileErr
	}
	if err := checkRegular(o.file); err != nil {
		return err
	}
	_, problems := configs.Load(o.file)
	if i := slices.IndexFunc(problems, relevant); i >= 0 {
		return errors.New(admin.Printable(problems[i].String()))
	}
	return o.fileErr
}

func mayAffectAddress(p configs.Problem) bool {
	return mayAffectAdmin(p) && p.Path != "admin.token_file" && p.Path != "admin.read_token_file"
}

// mayAffectAdmin reports whether a problem concerns the whole file, its admin section, or a key that may be a misspelt or misplaced part of
// that section. Other problems do not explain a failed request. They are normal for a user who lacks the service's environment variables
// or cannot read its private keys.
func mayAffectAdmin(p configs.Problem) bool {
	if p.Warning {
		return false
	}
	section, _, _ := strings.Cut(p.Path, ".")
	if section == "" || section == "admin" {
		return true
	}
	isTopLevelKey := p.Path == section // It may be a typo such as "admn", or an unindented "bind".
	isNestedAdmin := strings.HasSuffix(p.Path, ".admin")
	_, err := configs.Keys().Find(p.Path)
	isUnknownKey := err != nil
	return isUnknownKey && (isTopLevelKey || isNestedAdmin)
}

// checkRegular returns an error for a file that exists and is not regular. Reading a pipe could block.
func checkRegular(file string) error {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", file)
	}
	return nil
}
