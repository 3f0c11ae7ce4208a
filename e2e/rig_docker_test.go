package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

const engineSocket = "/var/run/docker.sock"

// ownerLabel marks the containers of each test, so that its [watched] Engine can hide all others.
const ownerLabel = "e2e.owner"

// runID distinguishes this run from others that use the same Engine. A process id would not, since runs may be in containers themselves.
var runID = strings.ToLower(rand.Text()[:8])

// dockerNames numbers the images and containers of this run.
var dockerNames atomic.Int32

func uniqueDockerName() string { return fmt.Sprintf("mqedge-test-%s-%d", runID, dockerNames.Add(1)) }

// owner returns the value of ownerLabel for a test.
func owner(t testing.TB) string { return runID + "/" + t.Name() }

// dockerCommand prepares a docker command for the Engine at engineSocket, whatever DOCKER_HOST and the current context say.
// Use [mustDocker] unless the command may fail, runs in the background, or needs more than arguments.
func dockerCommand(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "docker", append([]string{"--host", "unix://" + engineSocket}, args...)...)
}

// mustDocker runs a docker command that must succeed, and returns its standard output. It also works in a cleanup.
func mustDocker(t testing.TB, args ...string) string {
	t.Helper()
	cmd := dockerCommand(context.Background(), args...)
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &errs)
	}
	return strings.TrimSpace(string(out))
}

// brokerArchive returns the file system of the image, so that no image has to be pulled.
var brokerArchive = sync.OnceValues(func() ([]byte, error) {
	dir := filepath.Dir(mqedge)
	if err := program.Build(filepath.Join(dir, "broker"), "./testdata/broker"); err != nil {
		return nil, err
	}
	return exec.Command("tar", "-C", dir, "-c", "broker").Output()
})

// dockerHost is a Docker Engine with an image of the embedded broker.
type dockerHost struct {
	image string
}

// needDocker ends the test unless a Docker Engine can run containers. It deletes the image at the end of the test.
func needDocker(t *testing.T) *dockerHost {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestDocker") {
		t.Fatal("begin the name of this test with TestDocker, so that `make test-docker` runs it and `make test` starts no containers")
	}
	need := func(failure string, input []byte, args ...string) {
		t.Helper()
		testneed.Feature(t, "docker", func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 2*testwait.Patience)
			defer cancel()
			cmd := dockerCommand(ctx, args...)
			cmd.Stdin = bytes.NewReader(input)
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w: %s", failure, err, out)
			}
			return nil
		})
	}
	need("Docker is not available", nil, "version", "--format", "{{.Server.Version}}")
	h := &dockerHost{image: fmt.Sprintf("mqedge-test-broker:%s-%d", runID, dockerNames.Add(1))}
	archive := must.Value(brokerArchive())(t)
	t.Cleanup(func() { dockerCommand(context.Background(), "rmi", "-f", h.image).Run() })
	need("Docker cannot import an image", archive, "import", "-c", `ENTRYPOINT ["/broker"]`, "-", h.image)
	need("Docker cannot run a container", nil, "run", "--rm", "--network", "none", h.image, "health")
	return h
}

// container is a container that is deleted at the end of its test.
type container struct {
	t    testing.TB
	name string
}

// run starts the broker with these options for docker run.
func (h *dockerHost) run(t testing.TB, options ...string) container {
	t.Helper()
	return h.runImage(t, h.image, options...)
}

func (h *dockerHost) runImage(t testing.TB, image string, options ...string) container {
	t.Helper()
	c := container{t, uniqueDockerName()}
	t.Cleanup(func() {
		mustDocker(t, "rm", "-f", c.name)
		if t.Failed() {
			t.Logf("that was container %s: %v", c.name, options)
		}
	})
	mustDocker(t, append(append([]string{"run", "-d", "--name", c.name, "--label", ownerLabel + "=" + owner(t)}, options...), image)...)
	return c
}

// inspect evaluates a template of docker inspect.
func (c container) inspect(template string) string {
	c.t.Helper()
	return mustDocker(c.t, "inspect", "-f", template, c.name)
}

// published returns the port of the host for a port of the container.
func (c container) published(port int) string {
	c.t.Helper()
	return c.inspect(fmt.Sprintf(`{{(index (index .NetworkSettings.Ports "%d/tcp") 0).HostPort}}`, port))
}
