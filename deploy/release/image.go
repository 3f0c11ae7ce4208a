package main

import (
	"archive/tar"
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

const repository = "mqedge"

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
		if p.os != "linux" || p.variant != static {
			continue
		}
		image, err := r.image(scratch(), p, licenses)
		if err != nil {
			return nil, err
		}
		var b bytes.Buffer
		if err := tarball.Write(tag, image, &b); err != nil {
			return nil, err
		}
		files[p.fileName(".docker.tar")] = b.Bytes()
		all = append(all, p.indexEntry(image))
	}
	files["mqedge.oci.tar"], err = r.ociArchive(mutate.AppendManifests(empty.Index, all...))
	return files, err
}

// libcryptoImages returns an OCI archive of the images with libcrypto. baseDir is an OCI layout with an image for several
// architectures that has glibc and libcrypto, as `make release-base` writes it.
func (r release) libcryptoImages(programs []program, licenses []byte, baseDir string) ([]byte, error) {
	var all []mutate.IndexAddendum
	for _, p := range programs {
		if p.variant != libcrypto {
			continue
		}
		base, err := readBase(baseDir, p.platform)
		if err != nil {
			return nil, fmt.Errorf("base image in %s: %w; make release-base downloads it", baseDir, err)
		}
		image, err := r.image(base, p, licenses)
		if err != nil {
			return nil, err
		}
		all = append(all, p.indexEntry(image))
	}
	return r.ociArchive(mutate.AppendManifests(empty.Index, all...))
}

// readBase returns the image for one platform from an OCI layout.
func readBase(dir string, p platform) (v1.Image, error) {
	top, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return nil, err
	}
	indexes, err := partial.FindIndexes(top, func(v1.Descriptor) bool { return true })
	if err != nil {
		return nil, err
	}
	if len(indexes) != 1 {
		return nil, fmt.Errorf("found %d images for several architectures, want one", len(indexes))
	}
	images, err := partial.FindImages(indexes[0], func(d v1.Descriptor) bool {
		return d.Platform != nil && d.Platform.OS == p.os && d.Platform.Architecture == p.arch
	})
	if err != nil {
		return nil, err
	}
	if len(images) == 0 {
		return nil, fmt.Errorf("found no image for %s/%s", p.os, p.arch)
	}
	return images[0], nil
}

// scratch returns the empty base image.
func scratch() v1.Image {
	return mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
}

func (p platform) indexEntry(image v1.Image) mutate.IndexAddendum {
	return mutate.IndexAddendum{Add: image, Platform: &v1.Platform{OS: p.os, Architecture: p.arch}}
}

// image adds the program and the settings to a base image.
func (r release) image(base v1.Image, p program, licenses []byte) (v1.Image, error) {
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
	config, err := base.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture, config.Created, config.Config = p.os, p.arch, created, r.imageConfig()
	if base, err = mutate.ConfigFile(base, config); err != nil {
		return nil, err
	}
	return mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make release"}})
}

// imageConfig has the settings of the Dockerfile. A test compares them.
func (r release) imageConfig() v1.Config {
	return v1.Config{
		Env:          []string{"MQEDGE_IMAGE_STATE_DIRECTORY=/var/lib/mqedge"},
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
