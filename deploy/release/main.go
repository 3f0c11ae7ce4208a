// Command release builds all files of an mqedge release. `make release` runs it.
//
// The build is reproducible: the result depends only on the source, the version, SOURCE_DATE_EPOCH and the version of Go. The image with
// libcrypto also depends on its base image. The command is a separate module, so that mqedge does not depend on the command's libraries.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const checksumFile = "SHA256SUMS"

// validVersion is what Helm, image tags, dpkg and rpm all accept.
var validVersion = regexp.MustCompile(`^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}(-[0-9A-Za-z]+(\.[0-9A-Za-z]+)*)?$`)

// release is what all files have in common. Its methods read the source from the working directory.
type release struct {
	version string    // without a leading v
	date    time.Time // of every file in an archive
}

func main() {
	source := flag.String("source", "../..", "the root of the repository")
	version := flag.String("version", "", "the version, such as 1.2.3")
	out := flag.String("out", "dist", "the folder for the result, relative to the source")
	base := flag.String("base", "", "an OCI layout with the base of the image with libcrypto; without it, that image is omitted")
	flag.Parse()
	if err := run(*source, *version, *base, *out); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(source, version, base, out string) error {
	r, err := newRelease(version, os.Getenv("SOURCE_DATE_EPOCH"))
	if err != nil {
		return err
	}
	if err := os.Chdir(source); err != nil {
		return err
	}
	programs, err := r.compileAll(platform{"linux", "amd64"}, platform{"linux", "arm64"}, platform{"darwin", "amd64"}, platform{"darwin", "arm64"})
	if err != nil {
		return err
	}
	files, err := r.assemble(programs, base)
	if err != nil {
		return err
	}
	fmt.Printf("%s", files[checksumFile])
	return files.write(out)
}

func newRelease(version, epoch string) (release, error) {
	version = strings.TrimPrefix(version, "v")
	if !validVersion.MatchString(version) {
		return release{}, fmt.Errorf("%q is not a version: write VERSION=1.2.3 or VERSION=1.2.3-rc.1", version)
	}
	seconds, err := strconv.ParseInt(epoch, 10, 64)
	if err != nil {
		return release{}, errors.New("the date is unknown: build in a git checkout, or set SOURCE_DATE_EPOCH to seconds since 1970")
	}
	return release{version, time.Unix(seconds, 0).UTC()}, nil
}

// assemble returns the files of the release. baseDir is that of libcryptoImages, or "".
func (r release) assemble(programs []program, baseDir string) (tree, error) {
	local, err := r.installed(programs, "/usr/local")
	if err != nil {
		return nil, err
	}
	usr, err := r.installed(programs, "/usr")
	if err != nil {
		return nil, err
	}
	files, err := r.images(programs, usr[licenseFile])
	if err != nil {
		return nil, fmt.Errorf("images: %w", err)
	}
	if baseDir != "" {
		if files["mqedge-libcrypto.oci.tar"], err = r.libcryptoImages(programs, usr[licenseFile], baseDir); err != nil {
			return nil, fmt.Errorf("images with libcrypto: %w", err)
		}
	}
	for _, p := range programs {
		if p.variant == static {
			if files[p.fileName(".tar.gz")], err = p.with(local).tarGz(r.date); err != nil {
				return nil, err
			}
			continue
		}
		for _, format := range []string{"deb", "rpm"} {
			name := p.fileName("." + format)
			if files[name], err = r.pack(format, p.arch, p.with(usr)); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	if files["mqedge-"+r.version+".tgz"], err = r.chart(); err != nil {
		return nil, fmt.Errorf("chart: %w", err)
	}
	if files["mqedge.cdx.json"], err = r.sbom(programs); err != nil {
		return nil, fmt.Errorf("SBOM: %w", err)
	}
	files[checksumFile] = checksums(files)
	return files, nil
}

func checksums(files tree) (text []byte) {
	for _, name := range files.names() {
		text = fmt.Appendf(text, "%x  %s\n", sha256.Sum256(files[name]), name)
	}
	return text
}
