package validate_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
)

func TestComposeGivesEMQXAsManyOpenFilesAsRootlessDockerAllows(t *testing.T) {
	const want = 524288
	for name, files := range projects {
		for _, s := range compose(t, files).Services {
			if !strings.HasPrefix(s.Image, "emqx/") {
				continue
			}
			if got := s.Ulimits["nofile"]; got == nil || got.Soft != want || got.Hard != want {
				t.Errorf("%s: open files of %s = %+v, want %d", name, s.Name, got, want)
			}
		}
	}
}

func TestEMQXPodsRaiseTheirLimitOfOpenFiles(t *testing.T) {
	set := get[apps.StatefulSet](t, decode(t, kustomize(t, kubernetes)), "StatefulSet", "emqx")
	pods := map[string][]string{"StatefulSet": set.Spec.Template.Spec.Containers[0].Args}
	for _, dir := range []string{"operator", "operator-3"} {
		spec := get[emqx](t, decode(t, kustomize(t, filepath.Join(kubernetes, dir))), "EMQX", "emqx").Spec
		pods[dir+" core"] = spec.CoreTemplate.Spec.Args
		pods[dir+" replicant"] = spec.ReplicantTemplate.Spec.Args
	}
	for name, args := range pods {
		// The outer shell stands for the container runtime and the image's entry point. In place of EMQX, a command prints its limit.
		container := exec.Command("sh", "-c", `ulimit -n 512 && ulimit -Sn 128 && exec "$@"`, "entrypoint")
		for _, arg := range args {
			container.Args = append(container.Args, strings.Replace(arg, "/opt/emqx/bin/emqx foreground", "sh -c 'ulimit -Sn'", 1))
		}
		if out, err := container.CombinedOutput(); err != nil || string(out) != "512\n" {
			t.Errorf("%s: soft limit with the args %q = %q (%v), want the hard limit, 512", name, args, out, err)
		}
	}
}
