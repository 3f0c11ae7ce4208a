//go:build kubernetes

package kubetest

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	mqedgeImage   = flag.String("mqedge-image", "mqedge:latest", "the image of mqedge, with a tag")
	workloadImage = flag.String("workload-image", "mqedge-kubetest:latest", "the image of the clients and hook servers")
	emqxImage     = flag.String("emqx-image", "emqx/emqx:5.8.9", "the image of EMQX")
	keep          = flag.Bool("keep", false, "keep the namespace of a test that fails")
)

// patience limits each wait. It includes pulling an image, and is no target.
const patience = 10 * time.Minute

// namespace is where one test runs. Its methods end the test if they fail.
type namespace struct {
	t    *testing.T
	name string
}

// newNamespace creates a namespace, which is removed when the test ends.
func newNamespace(t *testing.T) *namespace {
	n := &namespace{t: t, name: fmt.Sprintf("mqedge-test-%08x", rand.Uint32())}
	n.kubectl("create", "namespace", n.name)
	t.Cleanup(func() {
		if t.Failed() {
			n.logState()
		}
		if t.Failed() && *keep {
			t.Logf("kept the namespace %s", n.name)
			return
		}
		n.kubectl("delete", "namespace", n.name, "--timeout", patience.String())
	})
	return n
}

// try runs kubectl or helm in the namespace and returns its standard output. The error contains its standard error.
func (n *namespace) try(input, program string, args ...string) (string, error) {
	cmd := exec.Command(program, append([]string{"--namespace", n.name}, args...)...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return string(out), err
}

func (n *namespace) must(out string, err error) string {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
	return out
}

func (n *namespace) kubectl(args ...string) string {
	n.t.Helper()
	return n.must(n.try("", "kubectl", args...))
}

// helm runs `helm install` or `helm upgrade` with the chart and the values of the tests.
func (n *namespace) helm(verb string, args ...string) (notes string, err error) {
	repository, tag := *mqedgeImage, "latest"
	if i := strings.LastIndexAny(repository, ":/"); i >= 0 && repository[i] == ':' {
		repository, tag = repository[:i], repository[i+1:]
	}
	common := []string{
		verb, "mqedge", "../helm/mqedge", "--values", "testdata/values.yaml",
		"--set-string", "image.repository=" + repository + ",image.tag=" + tag,
	}
	return n.try("", "helm", append(common, args...)...)
}

// apply fills in the images and applies a manifest.
func (n *namespace) apply(manifest string) {
	n.t.Helper()
	images := strings.NewReplacer("EMQX_IMAGE", *emqxImage, "WORKLOAD_IMAGE", *workloadImage)
	n.must(n.try(images.Replace(manifest), "kubectl", "apply", "--filename", "-"))
}

func (n *namespace) testdata(name string) string {
	n.t.Helper()
	content, err := os.ReadFile("testdata/" + name)
	return n.must(string(content), err)
}

// pods returns the names of the pods that match a selector, including those that are terminating.
func (n *namespace) pods(selector string) []string {
	n.t.Helper()
	return strings.Fields(n.kubectl("get", "pods", "--selector", selector, "--output", "jsonpath={.items[*].metadata.name}"))
}

// awaitRollout waits until all pods of a workload are new and ready, and the old ones are gone.
func (n *namespace) awaitRollout(workload, selector string, replicas int) {
	n.t.Helper()
	n.kubectl("rollout", "status", workload, "--timeout", patience.String())
	n.eventually("the old pods of "+workload+" are gone", func() bool { return len(n.pods(selector)) == replicas })
}

func (n *namespace) eventually(what string, condition func() bool) {
	n.t.Helper()
	if !poll(patience, condition) {
		n.t.Fatalf("waited %v in vain until %s", patience, what)
	}
}

// poll reports whether the condition became true within the limit.
func poll(limit time.Duration, condition func() bool) bool {
	deadline := time.Now().Add(limit)
	for ticks := time.Tick(2 * time.Second); !condition(); {
		if (<-ticks).After(deadline) {
			return false
		}
	}
	return true
}

// logState logs what is needed to understand a failure after the namespace is gone.
func (n *namespace) logState() {
	log := func(args ...string) {
		out, err := n.try("", "kubectl", args...)
		if err != nil {
			out = err.Error()
		}
		isAccessLog := func(line string) bool { return strings.Contains(line, `{"remote_addr"`) }
		lines := slices.DeleteFunc(slices.Collect(strings.Lines(out)), isAccessLog)
		n.t.Logf("kubectl %s\n%s", strings.Join(args, " "), strings.Join(lines, ""))
	}
	log("get", "pods", "--output", "wide")
	log("get", "events", "--field-selector", "type=Warning")
	for _, selector := range []string{edges, brokers, localBroker} {
		log("logs", "--selector", selector, "--all-containers", "--prefix", "--tail=-1")
	}
}
