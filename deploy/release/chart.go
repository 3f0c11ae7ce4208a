package main

import (
	"fmt"
	"regexp"
)

var chartVersions = regexp.MustCompile(`(?m)^(version|appVersion):.*$`)

// chart packs the Helm chart with the version of the release, which also selects the image.
func (r release) chart() ([]byte, error) {
	source, err := readTree("deploy/helm/mqedge")
	if err != nil {
		return nil, err
	}
	source["Chart.yaml"] = chartVersions.ReplaceAll(source["Chart.yaml"], fmt.Appendf(nil, "$1: %q", r.version))
	files := make(tree)
	for name, data := range source {
		files["mqedge/"+name] = data
	}
	return files.tarGz(r.date)
}
