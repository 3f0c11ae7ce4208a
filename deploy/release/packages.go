package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // for nfpm.Get
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm" // for nfpm.Get
)

// pack returns a package in the format deb or rpm, with these files below /usr.
func (r release) pack(format, arch string, usr tree) ([]byte, error) {
	config, err := nfpm.ParseFile("deploy/packages/nfpm.yaml")
	if err != nil {
		return nil, err
	}
	info, err := config.Get(format)
	if err != nil {
		return nil, err
	}
	info.Arch, info.MTime = arch, r.date
	info.Version, info.Prerelease, _ = strings.Cut(r.version, "-")

	dir, err := os.MkdirTemp("", "mqedge-release-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	usr = adapt(format, usr)
	if err := usr.write(dir); err != nil {
		return nil, err
	}
	for _, name := range usr.names() {
		info.Contents = append(info.Contents, &files.Content{
			Source: filepath.Join(dir, name), Destination: "/usr/" + name, FileInfo: &files.ContentFileInfo{Mode: mode(name)},
		})
	}

	packager, err := nfpm.Get(format)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = packager.Package(info, &b)
	return b.Bytes(), err
}

// adapt applies what differs between a package and `make install`.
func adapt(format string, usr tree) tree {
	adapted := make(tree)
	for name, data := range usr {
		switch {
		case strings.HasPrefix(name, "share/man/"):
			name, data = name+".gz", compress(data)
		case strings.HasPrefix(name, "share/zsh/") && format == "deb":
			name = "share/zsh/vendor-completions/_mqedge"
		case strings.HasSuffix(name, ".service"): // keys can belong to a user that the package creates
			data = bytes.Replace(data, []byte("\nDynamicUser=yes\n"), []byte("\nUser=mqedge\nStateDirectoryMode=0750\n"), 1)
		}
		adapted[name] = data
	}
	return adapted
}
