package peers

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Root is a directory that has another installation of Debian, as debootstrap creates it. "" is the host's own installation.
type Root string

// Check returns an error if programs cannot run from the root.
func (r Root) Check() error {
	if r != "" && r.loader() == "" {
		return fmt.Errorf("%s has no usr/lib/*/ld-linux*; create the directory with debootstrap, as bench/README.md shows", r)
	}
	return nil
}

// command returns the command that runs a program of the root with the root's libraries. It does not use chroot, because the program must
// see the files of the benchmark.
func (r Root) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	if r == "" {
		return exec.CommandContext(ctx, hostPath(program), args...)
	}
	loader := r.loader()
	loaderArgs := []string{"--library-path", filepath.Dir(loader), r.path("/usr/sbin/" + program)}
	cmd := exec.CommandContext(ctx, loader, append(loaderArgs, args...)...)
	cmd.Env = append(os.Environ(), "OPENSSL_CONF="+r.path("/etc/ssl/openssl.cnf"))
	return cmd
}

// path returns where the host sees a file of the root.
func (r Root) path(inRoot string) string { return filepath.Join(string(r), inRoot) }

// loader returns the path of the root's dynamic loader, or "".
func (r Root) loader() string {
	found, _ := filepath.Glob(r.path("/usr/lib/*/ld-linux*"))
	if len(found) == 0 {
		return ""
	}
	return found[0]
}

// hostPath also searches the system's folders, which not every PATH has. A program that is given by its path is not searched.
func hostPath(program string) string {
	if filepath.Base(program) != program {
		return program
	}
	if path, err := exec.LookPath(program); err == nil {
		return path
	}
	return filepath.Join("/usr/sbin", program)
}
