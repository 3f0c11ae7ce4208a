package main

import (
	"archive/tar"
	"bytes"
	"encoding/pem"
	"io"
	"os"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

const repository = "ghcr.io/mqedge/mqedge"

// images returns a file for `docker load` for each architecture, and an OCI archive of all for a registry. They are built without
// Docker, whose result depends on its version and on a base image.
func (r release) images(programs []program, licenses []byte) (tree, error) {
	tag, err := name.NewTag(repository + ":" + r.version)
	if err != nil {
		return nil, err
	}
	files := make(tree)
	var all []mutate.IndexAddendum
	for _, p := range programs {
		if p.os != "linux" {
			continue
		}
		image, err := r.image(p, licenses)
		if err != nil {
			return nil, err
		}
		var b bytes.Buffer
		if err := tarball.Write(tag, image, &b); err != nil {
			return nil, err
		}
		files[p.fileName(".docker.tar")] = b.Bytes()
		all = append(all, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: p.os, Architecture: p.arch}}})
	}
	files["mqedge.oci.tar"], err = r.ociArchive(mutate.AppendManifests(empty.Index, all...))
	return files, err
}

func (r release) image(p program, licenses []byte) (v1.Image, error) {
	var folders []tar.Header
	for _, folder := range []string{"etc/", "etc/ssl/", "etc/ssl/certs/", "var/", "var/lib/"} {
		folders = append(folders, tar.Header{Name: folder, Mode: 0o755})
	}
	folders = append(folders, tar.Header{Name: "var/lib/mqedge/", Mode: 0o770, Uid: 65532}) // see the Dockerfile
	root, err := tree{"mqedge": p.data, "LICENSE": licenses, "etc/ssl/certs/ca-certificates.crt": authorities()}.tar(r.date, folders...)
	if err != nil {
		return nil, err
	}
	root = compress(root)
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(root)), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	created := v1.Time{Time: r.date}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{
		OS: p.os, Architecture: p.arch, Created: created, RootFS: v1.RootFS{Type: "layers"}, Config: r.imageConfig(),
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make release"}})
}

// imageConfig has the settings of the Dockerfile. A test compares them.
func (r release) imageConfig() v1.Config {
	return v1.Config{
		User:         "65532:65532",
		ExposedPorts: map[string]struct{}{"8883/tcp": {}, "8884/tcp": {}, "9901/tcp": {}},
		StopSignal:   "SIGTERM",
		Healthcheck: &v1.HealthConfig{
			Test: []string{"CMD", "/mqedge", "health"}, Interval: 5 * time.Second, Timeout: 3 * time.Second, StartPeriod: 5 * time.Second,
		},
		Entrypoint: []string{"/mqedge"},
		Cmd:        []string{"run", "-c", "/etc/mqedge/mqedge.yaml"},
		Labels: map[string]string{
			"org.opencontainers.image.source":   "https://github.com/mqedge/mqedge",
			"org.opencontainers.image.licenses": "Apache-2.0",
			"org.opencontainers.image.version":  r.version,
		},
	}
}

// authorities returns Mozilla's root certificates in the version that go.mod pins. Those of the host would differ between builds.
func authorities() (text []byte) {
	for root := range bundle.Roots() {
		if root.Constraint == nil { // a PEM file cannot express limited trust
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}

func (r release) ociArchive(index v1.ImageIndex) ([]byte, error) {
	dir, err := os.MkdirTemp("", "mqedge-release-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if _, err := layout.Write(dir, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: index})); err != nil {
		return nil, err
	}
	files, err := readTree(dir)
	if err != nil {
		return nil, err
	}
	return files.tar(r.date)
}
