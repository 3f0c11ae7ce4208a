package main

import (
	"bytes"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

var licenseName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice)`)

// modules returns the versions of the modules that were linked into any of the programs, by path.
func modules(programs []program) map[string]string {
	versions := make(map[string]string)
	for _, p := range programs {
		for _, m := range p.info.Deps {
			versions[m.Path] = m.Version
		}
	}
	return versions
}

// sbom lists the modules and Go's own library in the format CycloneDX.
func (r release) sbom(programs []program) ([]byte, error) {
	versions := modules(programs)
	versions["stdlib"] = strings.TrimPrefix(programs[0].info.GoVersion, "go")
	var libraries []cdx.Component
	var references []string
	for _, path := range slices.Sorted(maps.Keys(versions)) {
		c := component(cdx.ComponentTypeLibrary, path, versions[path])
		libraries, references = append(libraries, c), append(references, c.BOMRef)
	}
	mqedge := component(cdx.ComponentTypeApplication, programs[0].info.Main.Path, "v"+r.version)
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: r.date.Format(time.RFC3339), Component: &mqedge}
	bom.Components = &libraries
	bom.Dependencies = &[]cdx.Dependency{{Ref: mqedge.BOMRef, Dependencies: &references}}
	var b bytes.Buffer
	err := cdx.NewBOMEncoder(&b, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6)
	return b.Bytes(), err
}

func component(kind cdx.ComponentType, path, version string) cdx.Component {
	purl := "pkg:golang/" + path + "@" + url.QueryEscape(version)
	return cdx.Component{Type: kind, Name: path, Version: version, PackageURL: purl, BOMRef: purl}
}

// licenses returns the licenses of mqedge and its modules. Most of them demand a copy beside the program.
func licenses(programs []program) ([]byte, error) {
	args := []string{"list", "-m", "-f", "{{.Path}} {{.Dir}}", programs[0].info.Main.Path}
	list, err := output(nil, "go", append(args, slices.Sorted(maps.Keys(modules(programs)))...)...)
	if err != nil {
		return nil, err
	}
	var all []byte
	for line := range strings.SplitSeq(list, "\n") {
		path, dir, _ := strings.Cut(line, " ")
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.IsDir() || !licenseName.MatchString(e.Name()) {
				continue
			}
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				return nil, err
			}
			all = fmt.Appendf(all, "==== %s: %s ====\n\n%s\n", path, e.Name(), text)
		}
	}
	return all, nil
}
