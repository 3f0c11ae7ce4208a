package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// errMistake means that the admin section of a file cannot be read. [adminOrigin.cause] finds the reason.
var errMistake = errors.New("it cannot be read: mqedge check shows why")

var errAdminOff = errors.New("admin.bind is off")

// adminOrigin says how a command has got its address and its token. The zero value means that no configuration file was involved.
type adminOrigin struct {
	file     string
	unused   error // Why nothing in the file is used.
	ownAddr  bool  // The file has another address than the default, or the user has named the file.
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

// noteDefaultAddress is for a request that has succeeded although the file cannot be read. It may have reached another mqedge on this host.
func (o adminOrigin) noteDefaultAddress(w io.Writer) {
	if errors.Is(o.unused, errMistake) {
		fmt.Fprintf(w, "note: this is the mqedge at the default address %s, because %s cannot be used: %v\n",
			configs.Default().Admin.Bind, o.file, o.cause(hidesAddress))
	}
}

// suggestsWrongAddress reports whether nothing has responded, or a program that is not mqedge.
func suggestsWrongAddress(err error) bool {
	_, unanswered := errors.AsType[*admin.UnansweredError](err)
	return unanswered || errors.Is(err, admin.ErrOtherProgram)
}

func (o adminOrigin) explainAddress(err error) error {
	if o.ownAddr {
		return fmt.Errorf("%w\nthe address is admin.bind in %s; if that has changed since the last reload, add --admin with the previous one", err, o.file)
	}
	if cause := o.cause(hidesAddress); cause != nil {
		return fmt.Errorf("%w\nthe default address was tried, because %s cannot be used: %w", err, o.file, cause)
	}
	return err
}

func (o adminOrigin) explainToken(err error) error {
	if o.hasToken && admin.AsksForToken(err) {
		return fmt.Errorf("%w\nthe edge has refused the token of admin.token_file in %s; if that key has changed since the last reload, pass the previous file",
			err, o.file)
	}
	if o.hasToken {
		return err
	}
	cause := o.tokenErr
	if cause == nil {
		cause = o.cause(hidesAdmin)
	}
	if cause == nil {
		return err
	}
	cause = fmt.Errorf("cannot get the admin token from %s: %w", o.file, cause)
	if admin.AsksForToken(err) {
		return cause
	}
	return errors.Join(err, cause) // The response says more, such as all mistakes that a reload has found.
}

// cause returns why the file is not used, or its first relevant mistake, or nil. It checks the whole file, which can be slow, so it is
// called only after something has failed.
func (o adminOrigin) cause(relevant func(configs.Problem) bool) error {
	if o.unused != nil && !errors.Is(o.unused, errMistake) {
		return o.unused
	}
	if err := checkRegular(o.file); err != nil {
		return err
	}
	_, problems := configs.Load(o.file)
	if i := slices.IndexFunc(problems, relevant); i >= 0 {
		return errors.New(admin.Printable(problems[i].String()))
	}
	return o.unused
}

func hidesAddress(p configs.Problem) bool {
	return hidesAdmin(p) && p.Path != "admin.token_file" && p.Path != "admin.read_token_file"
}

// hidesAdmin reports whether a problem concerns the whole file, its admin section, or a key that may be a misspelt or misplaced part of
// that section. Others say nothing about a failed request: a user without the service's variables and keys always has some.
func hidesAdmin(p configs.Problem) bool {
	if p.Warning {
		return false
	}
	section, _, _ := strings.Cut(p.Path, ".")
	if section == "" || section == "admin" {
		return true
	}
	mayBeAdmin := p.Path == section || strings.HasSuffix(p.Path, ".admin")
	_, unknown := configs.Keys().Find(p.Path)
	return mayBeAdmin && unknown != nil
}

// checkRegular returns an error for a file that exists and is not regular. Reading a pipe could block.
func checkRegular(file string) error {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", file)
	}
	return nil
}
