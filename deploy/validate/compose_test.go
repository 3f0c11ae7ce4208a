package validate_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

// projects are the combinations of files that users start.
var projects = map[string][]string{
	"cluster":      {"../compose/cluster/compose.yaml"},
	"with hooks":   {"../compose/cluster/compose.yaml", "../compose/cluster/compose.hooks.yaml"},
	"EMQX hosts":   {"../compose/host-network/broker/compose.yaml"},
	"with sidecar": {"../compose/host-network/broker/compose.yaml", "../compose/host-network/broker/compose.hooks.yaml"},
	"edges' hosts": {"../compose/host-network/edge/compose.yaml"},
}

var environment = []string{
	"EMQX_COOKIE=secret", "EMQX_SEEDS=[emqx1@10.0.0.11]", "HOST_IP=10.0.0.11", "EDGES=edges.example.internal:7946", "DOCKER_GID=999",
	"HOOKSERVER_IMAGE=hookserver:1", dashboardPassword + "=secret-1",
}

// compose loads files as docker compose does, and validates them.
func compose(t *testing.T, files []string) *types.Project {
	t.Helper()
	return must.Value(composeWith(files, environment))(t)
}

func composeWith(files, variables []string) (*types.Project, error) {
	options, err := cli.NewProjectOptions(files, cli.WithEnv(variables), cli.WithName("test"))
	if err != nil {
		return nil, err
	}
	return options.LoadProject(context.Background())
}

func TestEveryComposeFileLoads(t *testing.T) {
	for name, files := range projects {
		if p := compose(t, files); len(p.Services) == 0 {
			t.Errorf("%s has no services", name)
		}
	}
}

func TestAMissingVariableIsAnError(t *testing.T) {
	for name, files := range projects {
		if _, err := composeWith(files, nil); err == nil || !strings.Contains(err.Error(), "required variable") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestComposeServicesMatchTheirConfigurations(t *testing.T) {
	for name, files := range projects {
		project, n := compose(t, files), 0
		for _, s := range project.Services {
			if !strings.HasPrefix(s.Image, "mqedge:") {
				continue
			}
			n++
			at := name + ": " + s.Name
			config := mountedConfig(t, at, s)
			if config == nil {
				continue
			}
			if grace, drain := time.Duration(*s.StopGracePeriod), config.Drain; grace < drain.Delay+drain.Deadline+10*time.Second {
				t.Errorf("%s: a grace period of %v is too short", at, grace)
			}
			if config.Drain.Gradual() && config.Drain.Over > time.Second {
				t.Errorf("%s: Compose starts no other container during a gradual stop, so devices would be locked out", at)
			}
			if !s.ReadOnly || !slices.Equal(s.CapDrop, []string{"ALL"}) || s.Restart == "" {
				t.Errorf("%s: read_only, cap_drop or restart is missing", at)
			}
			checkPorts(t, at, s, config)
			for _, u := range config.Upstreams {
				if u.DNS != nil && u.DNS.Name != "" && !resolves(project, s, u.DNS.Name) {
					t.Errorf("%s: no service on its network is called %s", at, u.DNS.Name)
				}
			}
		}
		if n == 0 {
			t.Errorf("%s has no mqedge", name)
		}
	}
}

// onHostNetwork returns the services of mqedge on a host that has all roles, and those that start only on request.
func onHostNetwork(t *testing.T) (services, spares []types.ServiceConfig) {
	t.Helper()
	for _, name := range []string{"with sidecar", "edges' hosts"} {
		project := compose(t, projects[name])
		for _, s := range project.Services {
			if strings.HasPrefix(s.Image, "mqedge:") {
				services = append(services, s)
			}
		}
		for _, s := range project.DisabledServices {
			spares = append(spares, s)
		}
	}
	return services, spares
}

func TestEveryServiceOnTheHostNetworkCanBeReplaced(t *testing.T) {
	services, spares := onHostNetwork(t)
	for _, s := range services {
		holdsState := func(v types.ServiceVolumeConfig) bool { return v.Target == imageStateDirectory && v.Source != "" }
		sharesVolumes := func(spare types.ServiceConfig) bool { return reflect.DeepEqual(spare.Volumes, s.Volumes) }
		if !slices.ContainsFunc(s.Volumes, holdsState) || !slices.ContainsFunc(spares, sharesVolumes) {
			t.Errorf("%s needs a named volume for its state, and a spare with the same volumes", s.Name)
		}
	}
}

func TestAHostCanHaveAllRoles(t *testing.T) {
	services, _ := onHostNetwork(t)
	owners := make(map[string]string)
	for _, s := range services {
		config := mountedConfig(t, s.Name, s)
		binds := []string{config.Admin.Bind}
		if config.Gossip != nil {
			binds = append(binds, config.Gossip.Bind)
		}
		for _, l := range config.Listeners {
			binds = append(binds, l.Bind...)
		}
		for _, bind := range binds {
			_, port, _ := net.SplitHostPort(bind)
			if other := owners[port]; other != "" {
				t.Errorf("%s and %s both listen on port %s", s.Name, other, port)
			}
			owners[port] = s.Name
		}
	}
}

// mountedConfig loads the configuration of a service, and checks that the files that it names are mounted.
func mountedConfig(t *testing.T, at string, s types.ServiceConfig) *configs.Config {
	t.Helper()
	folders := make(map[string]string)
	for _, v := range s.Volumes {
		folders[v.Target] = v.Source
	}
	for _, secret := range s.Secrets {
		folders["/run/secrets/"+secret.Source] = ""
	}
	text, err := os.ReadFile(filepath.Join(folders["/etc/mqedge"], "mqedge.yaml"))
	if err != nil {
		t.Fatalf("%s: %v", at, err)
	}
	for _, m := range regexp.MustCompile(`(?:_file|socket): *(/[^\s,}]+)`).FindAllStringSubmatch(string(text), -1) {
		_, folder := folders[filepath.Dir(m[1])]
		if _, file := folders[m[1]]; !folder && !file {
			t.Errorf("%s: %s is in no volume", at, m[1])
		}
	}
	for _, m := range regexp.MustCompile(`\$\{(\w+)\}`).FindAllStringSubmatch(string(text), -1) {
		value := s.Environment[m[1]]
		if value == nil {
			t.Errorf("%s: %s is not in its environment", at, m[1])
			continue
		}
		t.Setenv(m[1], *value)
	}
	return withoutFiles(t, string(text))
}

func checkPorts(t *testing.T, at string, s types.ServiceConfig, c *configs.Config) {
	t.Helper()
	if s.NetworkMode == "host" {
		return
	}
	var open []string
	for _, l := range c.Listeners {
		for _, bind := range l.Bind {
			_, port, _ := net.SplitHostPort(bind)
			open = append(open, port)
		}
	}
	_, admin, _ := net.SplitHostPort(c.Admin.Bind)
	for _, p := range s.Ports {
		number := regexp.MustCompile(`^\d+`).FindString(p.Published)
		switch {
		case number == admin && p.HostIP != "127.0.0.1":
			t.Errorf("%s: the admin address is published on all interfaces", at)
		case number == admin:
		case !slices.Contains(open, number):
			t.Errorf("%s: nothing listens on %s", at, number)
		}
	}
}

// resolves reports whether a service or an alias on a network of s has the name.
func resolves(p *types.Project, s types.ServiceConfig, name string) bool {
	for _, other := range p.Services {
		for network, settings := range other.Networks {
			if _, shared := s.Networks[network]; shared && (other.Name == name || settings != nil && slices.Contains(settings.Aliases, name)) {
				return true
			}
		}
	}
	return false
}

func TestEMQXIsOnlyReachableThroughMqedge(t *testing.T) {
	for name, files := range projects {
		for _, s := range compose(t, files).Services {
			if !strings.HasPrefix(s.Image, "emqx/") {
				continue
			}
			if len(s.Ports) > 0 {
				t.Errorf("%s: %s publishes ports, but trusts PROXY headers", name, s.Name)
			}
			hooks := "http://mqedge-hooks:9000"
			if s.NetworkMode == "host" {
				hooks = "http://127.0.0.1:9000"
			}
			if url := s.Environment["EMQX_EXHOOK__SERVERS__1__URL"]; url != nil && *url != hooks {
				t.Errorf("%s: %s calls %s", name, s.Name, *url)
			}
		}
	}
}
