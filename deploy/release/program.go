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

// program is mqedge for one platform.
type program struct {
	platform
	data []byte
	info *buildinfo.BuildInfo
}

func thisHost() platform { return platform{runtime.GOOS, runtime.GOARCH} }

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

func (r release) compile(source string, p platform) (program, error) {
	dir, err := os.MkdirTemp("", "mqedge-release-")
	if err != nil {
		return program{}, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "mqedge")
	// The settings of whoever builds must not change the result.
	env := []string{"GOOS=" + p.os, "GOARCH=" + p.arch, "CGO_ENABLED=0", "GOAMD64=v1", "GOARM64=v8.0", "GOFLAGS=-mod=readonly", "GOWORK=off"}
	flags := "-s -w -X main.release=" + r.version
	if _, err := output(env, "go", "build", "-C", source, "-trimpath", "-buildvcs=false", "-ldflags", flags, "-o", file, "./cmd/mqedge"); err != nil {
		return program{}, err
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return program{}, err
	}
	info, err := buildinfo.ReadFile(file)
	return program{p, data, info}, err
}

// installed returns what `make install` puts below the prefix, and the licenses.
func (r release) installed(programs []program, prefix string) (tree, error) {
	native := slices.IndexFunc(programs, func(p program) bool { return p.platform == thisHost() })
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
