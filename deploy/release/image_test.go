package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// unpack returns a directory with the content of a tar file.
func unpack(t *testing.T, archive []byte) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/archive.tar", archive, 0o600))
	shell(t, "cd "+dir+"; tar -xf archive.tar")
	return dir
}

func TestTheImageWithLibcryptoExtendsTheBaseOfItsArchitecture(t *testing.T) {
	r := release{"1.2.3", time.Unix(1700000000, 0)}
	platforms := []platform{{"linux", "amd64"}, {"linux", "arm64"}}
	var bases []mutate.IndexAddendum
	var programs []program
	for _, p := range platforms {
		base, err := r.image(scratch(), program{platform: p, data: []byte("base " + p.arch)}, nil)
		must(t, err)
		bases = append(bases, p.indexEntry(base))
		for _, v := range p.variants() {
			programs = append(programs, program{platform: p, variant: v, data: []byte("program " + string(v) + " " + p.arch)})
		}
	}
	archive, err := r.ociArchive(mutate.AppendManifests(empty.Index, bases...))
	must(t, err)
	baseDir := unpack(t, archive)

	archive, err = r.libcryptoImages(programs, nil, baseDir)
	must(t, err)
	dir := unpack(t, archive)
	for _, p := range platforms {
		image, err := readBase(dir, p)
		must(t, err)
		manifest, err := image.Manifest()
		must(t, err)
		var got []string
		for _, layer := range manifest.Layers {
			got = append(got, shell(t, "tar -xzOf "+dir+"/blobs/sha256/"+layer.Digest.Hex+" mqedge"))
		}
		if want := "base " + p.arch + ", program libcrypto " + p.arch; strings.Join(got, ", ") != want {
			t.Errorf("the layers have %q, want %q", got, want)
		}
	}

	_, err = r.libcryptoImages([]program{{platform: platform{"linux", "riscv64"}, variant: libcrypto}}, nil, baseDir)
	if err == nil || !strings.Contains(err.Error(), "no image for linux/riscv64") {
		t.Errorf("a base without the architecture: %v", err)
	}
}
