package validate_test

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// instance is a container that runs mqedge.
type instance struct {
	name      string
	pod       core.PodSpec
	container core.Container
	config    *configs.Config
}

func instances(t *testing.T, made objects) []instance {
	t.Helper()
	var found []instance
	for name, o := range made {
		for _, pod := range podsOf(o) {
			for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
				if strings.Contains("/"+c.Image, "/mqedge:") { // from any registry
					found = append(found, instance{name, pod, c, configOf(t, made, pod, c)})
				}
			}
		}
	}
	if len(found) == 0 {
		t.Fatal("no container runs mqedge")
	}
	return found
}

// instanceNamed returns the first instance in an object, such as "Deployment mqedge".
func instanceNamed(t *testing.T, made objects, name string) instance {
	t.Helper()
	all := instances(t, made)
	i := slices.IndexFunc(all, func(p instance) bool { return p.name == name })
	if i < 0 {
		t.Fatalf("%s does not run mqedge", name)
	}
	return all[i]
}

func podsOf(object any) []core.PodSpec {
	switch o := object.(type) {
	case *apps.Deployment:
		return []core.PodSpec{o.Spec.Template.Spec}
	case *apps.StatefulSet:
		return []core.PodSpec{o.Spec.Template.Spec}
	case *apps.DaemonSet:
		return []core.PodSpec{o.Spec.Template.Spec}
	case *emqx:
		return []core.PodSpec{o.Spec.CoreTemplate.Spec.pod(), o.Spec.ReplicantTemplate.Spec.pod()}
	}
	return nil
}

// configOf loads the configuration as `mqedge check` would in the container, with its volumes and variables. Warnings fail the test.
func configOf(t *testing.T, made objects, pod core.PodSpec, c core.Container) *configs.Config {
	t.Helper()
	root := t.TempDir()
	for _, m := range c.VolumeMounts {
		for name, text := range filesOf(t, made, volume(t, pod, m.Name)) {
			write(t, filepath.Join(root, m.MountPath, name), text)
		}
	}
	stateDirectory := imageStateDirectory
	for _, e := range c.Env {
		t.Setenv(e.Name, cmp.Or(e.Value, "10.1.0.7"))
		if e.Name == "STATE_DIRECTORY" {
			stateDirectory = e.Value
		}
	}
	read(t, filepath.Join(root, stateDirectory, writable))
	t.Setenv("STATE_DIRECTORY", filepath.Join(root, stateDirectory))
	file := filepath.Join(root, c.Args[slices.Index(c.Args, "-c")+1])
	text := regexp.MustCompile(`(_file: *|\$\{file:)/`).ReplaceAllString(read(t, file), "${1}"+root+"/")
	for _, m := range regexp.MustCompile(`\$\{(\w+)\}`).FindAllStringSubmatch(text, -1) { // another container may have set it
		if !slices.ContainsFunc(c.Env, func(e core.EnvVar) bool { return e.Name == m[1] }) {
			t.Errorf("%s is not in the environment", m[1])
		}
	}
	for _, m := range regexp.MustCompile(`state_file: *(\S+)`).FindAllStringSubmatch(text, -1) {
		read(t, filepath.Join(filepath.Dir(m[1]), writable))
	}
	config, problems := configs.Parse(file, []byte(text))
	if len(problems) > 0 {
		t.Fatalf("%v\n%s", problems, text)
	}
	return config
}

func volume(t *testing.T, pod core.PodSpec, name string) core.Volume {
	t.Helper()
	i := slices.IndexFunc(pod.Volumes, func(v core.Volume) bool { return v.Name == name })
	if i < 0 {
		t.Fatalf("there is no volume %s", name)
	}
	return pod.Volumes[i]
}

// imageStateDirectory is where mqedge's image keeps state, unless STATE_DIRECTORY is set.
const imageStateDirectory = "/var/lib/mqedge"

// writable is the name of a file that marks volumes where mqedge can keep its state.
const writable = "writable"

// filesOf returns the content of a volume. Secrets have the keys that the READMEs give them.
func filesOf(t *testing.T, made objects, v core.Volume) map[string]string {
	t.Helper()
	switch {
	case v.EmptyDir != nil:
		return map[string]string{writable: ""}
	case v.ConfigMap != nil:
		data := get[core.ConfigMap](t, made, "ConfigMap", v.ConfigMap.Name).Data
		if v.ConfigMap.Items == nil {
			return data
		}
		files := make(map[string]string)
		for _, item := range v.ConfigMap.Items {
			files[item.Path] = data[item.Key]
		}
		return files
	case v.Projected != nil:
		return nil // mqedge reads the token only when it runs
	}
	if generated, ok := made["Secret "+v.Secret.SecretName].(*core.Secret); ok {
		files := make(map[string]string)
		for name, data := range generated.Data {
			files[name] = string(data)
		}
		return files
	}
	authority := testcert.NewCA(t)
	cert, key := testcert.PEM(t, authority, ca.Leaf{CommonName: "edge.example", DNSNames: []string{"edge.example"}})
	return map[string]map[string]string{
		"mqedge-tls":    {"tls.crt": string(cert), "tls.key": string(key)},
		"mqedge-gossip": {"gossip.keys": gossipKey},
		"mqedge-admin":  {"token": "test"},
		"mqedge-check":  {"password": "test"},
		"my-token":      {"token": "test"},
		"device-ca":     {"ca.crt": string(authority.PEM())},
	}[v.Secret.SecretName]
}
