package configs

import (
	"fmt"
	"regexp"
	"strings"
)

// Kubernetes finds endpoints by watching the EndpointSlices of a Service.
type Kubernetes struct {
	Service   string `yaml:"service" kind:"object"`    // "": none
	Port      string `yaml:"port" kind:"service_port"` // A name or a number; "": the Service's only port
	Namespace string `yaml:"namespace" kind:"object"`  // "": that of the pod in which mqedge runs
}

// objectName is a label as in RFC 1123, which Kubernetes requires as the name of a Service, of its ports, and of a namespace.
var objectName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

func checkObjectName(text string) error {
	switch {
	case objectName.MatchString(text):
		return nil
	case strings.Contains(text, "."):
		return fmt.Errorf("%s is a DNS name: write the Service's name as service, and its namespace as namespace", quote(text))
	}
	return fmt.Errorf("%s is not a valid Kubernetes name: write at most 63 lower-case letters, digits and hyphens", quote(text))
}

func checkServicePort(text string) error {
	if wholeNumber.MatchString(text) {
		if n, err := parseCount(text); err != nil || n < 1 || n > 65535 {
			return fmt.Errorf("%s is not a port: write a number from 1 to 65535, or the name of a port of the Service", quote(text))
		}
		return nil
	}
	if !objectName.MatchString(text) {
		return fmt.Errorf("%s is not a port: write the name of a port of the Service, such as mqtt, or the pods' port number", quote(text))
	}
	return nil
}

// removeEmptyKubernetes removes a kubernetes section that names no Service.
func (c *checker) removeEmptyKubernetes(u *Upstream, path string) {
	if u.Kubernetes == nil || u.Kubernetes.Service != "" {
		return
	}
	if *u.Kubernetes != defaults[Kubernetes]() && !c.failed(path) && !c.failed(path+".service") {
		c.reportMissing(path+".service", "write the name of the Service that selects the pods, such as emqx-headless")
	}
	u.Kubernetes = nil
}
