package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Paths below the prefix.
const (
	programFile = "bin/mqedge"
	licenseFile = "share/doc/mqedge/copyright"
)

type platform struct{ os, arch string }

// variant is a build of mqedge. Its value is the build tag.
type variant string

const (
	static    variant = ""          // for archives and the default image
	libcrypto variant = "libcrypto" // for packages and the image with libcrypto; only on Linux
)

// program is mqedge for one platform.
type program struct {
	platform
	variant variant
	data    []byte
	info    *buildinfo.BuildInfo
}

func thisHost() platform { return platform{runtime.GOOS, runtime.GOARCH} }

// variants returns the builds that a release has for the platform.
func (p platform) variants() []variant {
	if p.os == "linux" {
		return []variant{static, libcrypto}
	}
	return []variant{static}
}

// fileName has no version, so that links to the latest release never change.
func (p platform) fileName(extension string) string {
	return "mqedge-" + p.os + "-" + p.arch + extension
}

// with returns the program together with the installed files that its system can use.
func (p program) with(installed tree) tree {
	files := maps.Clone(installed)
	files[programFile] = p.data
	maps.DeleteFunc(files, func(name string, _ []byte) bool {
		return p.os != "linux" && (strings.HasPrefix(name, "lib/systemd/") || strings.HasSuffix(name, ".conf"))
	})
	return files
}

// compileAll compiles every variant for these platforms.
func (r release) compileAll(platforms ...platform) ([]program, error) {
	var programs []program
	for _, p := range platforms {
		for _, v := range p.variants() {
			fmt.Println("compiling", p.fileName(""), v)
			compiled, err := r.compile(".", p, v)
			if err != nil {
				return nil, err
			}
			programs = append(programs, compiled)
		}
	}
	return programs, nil
}

func (r release) compile(source string, p platform, v variant) (program, error) {
	dir, err := os.MkdirTemp("", "mqedge-release-")
	if err != nil {
		return program{}, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "mqedge")
	// The settings of whoever builds must not change the result.
	env := []string{"GOOS=" + p.os, "GOARCH=" + p.arch, "CGO_ENABLED=0", "GOAMD64=v1", "GOARM64=v8.0", "GOFLAGS=-mod=readonly", "GOWORK=off"}
	flags := "-s -w -X main.release=" + r.version
	if v == libcrypto { // Go would choose musl's loader if the host has only that one.
		flags += " -I " + map[string]string{"amd64": "/lib64/ld-linux-x86-64.so.2", "arm64": "/lib/ld-linux-aarch64.so.1"}[p.arch]
	}
	// The compiler flags are those of the Makefile, so that its compiled packages serve here too.
	args := []string{"build", "-C", source, "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false", "-tags", string(v), "-ldflags", flags, "-o", file, "./cmd/mqedge"}
	if _, err := output(env, "go", args...); err != nil {
		return program{}, err
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return program{}, err
	}
	info, err := buildinfo.ReadFile(file)
	return program{p, v, data, info}, err
}

// installed returns what `make install` puts below the prefix, and the licenses.
func (r release) installed(programs []program, prefix string) (tree, error) {
	native := slices.IndexFunc(programs, func(p program) bool { return p.platform == thisHost() && p.variant == static })
	if native < 0 {
		return nil, fmt.Errorf("no program runs on %s to write the manual pages: use Linux or macOS on amd64 or arm64", thisHost())
	}
	dir, err := os.MkdirTemp("", "mqedge-release-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := (tree{programFile: programs[native].data}).write(dir); err != nil {
		return nil, err
	}
	env := []string{"DESTDIR=" + dir, "PREFIX=" + prefix, fmt.Sprint("SOURCE_DATE_EPOCH=", r.date.Unix())}
	if _, err := output(env, "deploy/packages/install", filepath.Join(dir, programFile)); err != nil {
		return nil, err
	}
	files, err := readTree(dir + prefix)
	if err != nil {
		return nil, err
	}
	files[licenseFile], err = licenses(programs)
	return files, err
}

// output runs a command with additional environment variables.
func output(env []string, name string, args ...string) (string, error) {
	var complaint bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &complaint)
	}
	return strings.TrimSpace(string(out)), nil
}
