package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/certs/rsasign"
)

// release is set by the linker in release builds.
var release string

// archive is filled in by `git archive`, so that a source archive knows its version: the tag, if it has one, and the commit.
const archive = "$Format:%(describe:tags=true,match=v[0-9]*) %H$"

// version returns the version without a leading v, however the program was built.
func version() string {
	if release != "" {
		return strings.TrimPrefix(release, "v")
	}
	if v := archived(archive); v != "" {
		return v
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return built(info)
}

// archived returns the version in what git archive has written, or "" if it has written nothing.
func archived(text string) string {
	if strings.HasPrefix(text, "$") {
		return ""
	}
	tag, commit, _ := strings.Cut(text, " ")
	if strings.HasPrefix(tag, "%") { // git before 2.35 does not know the placeholder
		tag = ""
	}
	return cmp.Or(strings.TrimPrefix(tag, "v"), devel(commit))
}

// built returns the version that the Go tool recorded: a tag for `go install …@v1.2.3`, else a commit.
func built(info *debug.BuildInfo) string {
	// An untagged commit has a pseudo-version, which ends in its time and a 12-digit hash.
	v, _, _ := strings.Cut(info.Main.Version, "+")
	if parts := strings.Split(v, "-"); len(parts) > 2 && len(parts[len(parts)-1]) == 12 {
		return devel(parts[len(parts)-1])
	}
	if strings.HasPrefix(v, "v") && v == info.Main.Version {
		return strings.TrimPrefix(v, "v")
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			return devel(s.Value)
		}
	}
	return "devel"
}

func devel(commit string) string {
	return "devel-" + commit[:min(12, len(commit))]
}

// build is what version prints as JSON.
type build struct {
	Version string `json:"version"`
	Go      string `json:"go"`
	System  string `json:"os"`
	CPU     string `json:"arch"`
	Signer  string `json:"rsa_signer"`
}

// thisBuild loads libcrypto, if the build uses it.
func thisBuild() build {
	return build{version(), runtime.Version(), runtime.GOOS, runtime.GOARCH, rsasign.InUse().Signer}
}

func (b build) String() string {
	return fmt.Sprintf("mqedge %s (%s, %s/%s, RSA signer: %s)", b.Version, b.Go, b.System, b.CPU, b.Signer)
}

func newVersion() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  takes(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				return printJSON(cmd.OutOrStdout(), thisBuild())
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), thisBuild())
			return err
		},
	}
	jsonFlag(cmd, &asJSON)
	return cmd
}
