package validate_test

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
)

func TestEveryPodFitsItsConfiguration(t *testing.T) {
	eachSetup(t, func(t *testing.T, made objects) {
		for _, p := range instances(t, made) {
			checkPod(t, made, p)
		}
	})
}

func checkPod(t *testing.T, made objects, p instance) {
	t.Helper()
	checkTimeToDrain(t, p)
	checkProbes(t, p)
	checkVolumes(t, p)
	checkRightsAndLimits(t, p)
	checkAccessToTheAPI(t, made, p)
}

func checkTimeToDrain(t *testing.T, p instance) {
	t.Helper()
	drain := p.config.Drain
	if !drain.Gradual() {
		t.Errorf("%s: other pods serve during a rollout, so the stop should be gradual", p.name)
	}
	seconds := *cmp.Or(p.pod.TerminationGracePeriodSeconds, new(int64(core.DefaultTerminationGracePeriodSeconds)))
	if grace := time.Duration(seconds) * time.Second; grace < drain.Delay+drain.Deadline+11*time.Second {
		t.Errorf("%s: a grace period of %v is too short", p.name, grace)
	}
	if ready := p.container.ReadinessProbe; ready != nil && tolerance(ready) <= drain.Delay {
		t.Errorf("%s: kube-proxy stops forwarding after %v, while mqedge accepts for %v", p.name, tolerance(ready), drain.Delay)
	}
}

// tolerance is the shortest failure that a probe acts on. Its first attempt can come at once.
func tolerance(p *core.Probe) time.Duration {
	return time.Duration(p.PeriodSeconds*(p.FailureThreshold-1)) * time.Second
}

func checkProbes(t *testing.T, p instance) {
	t.Helper()
	c := p.container
	if c.LivenessProbe == nil {
		t.Errorf("%s has no liveness probe", p.name)
	}
	for probe, path := range map[*core.Probe]string{c.StartupProbe: "/livez", c.LivenessProbe: "/livez", c.ReadinessProbe: "/readyz"} {
		if probe == nil {
			continue
		}
		request := probe.HTTPGet
		if request == nil || request.Path != path {
			t.Fatalf("%s: a probe does not get %s: %v", p.name, path, probe)
		}
		// Without a host the probe uses the pod's address. 0.0.0.0 would not answer if that is IPv6.
		bind := net.JoinHostPort(cmp.Or(request.Host, "::"), containerPort(c, request.Port.String()))
		if bind != p.config.Admin.Bind || request.Host != "" && !p.pod.HostNetwork {
			t.Errorf("%s: the probe needs %s, but mqedge listens on %s in the pod", p.name, bind, p.config.Admin.Bind)
		}
		if path == "/livez" && (probe.TimeoutSeconds < 10 || tolerance(probe) < 2*time.Minute) {
			t.Errorf("%s: this probe could kill a busy mqedge: %v", p.name, probe)
		}
	}
}

// containerPort returns the number of a named port. It returns numbers and unknown names unchanged.
func containerPort(c core.Container, name string) string {
	for _, p := range c.Ports {
		if p.Name == name {
			return strconv.Itoa(int(p.ContainerPort))
		}
	}
	return name
}

func checkVolumes(t *testing.T, p instance) {
	t.Helper()
	readable := int32(0o004) // files of Secrets belong to root and the fsGroup
	if p.pod.SecurityContext != nil && p.pod.SecurityContext.FSGroup != nil {
		readable = 0o040
	}
	for _, m := range p.container.VolumeMounts {
		if m.SubPath != "" {
			t.Errorf("%s: %s is a subPath, which is not renewed", p.name, m.MountPath)
		}
		if s := volume(t, p.pod, m.Name).Secret; s != nil && (*s.DefaultMode&readable == 0 || *s.DefaultMode&^0o444 != 0) {
			t.Errorf("%s: %s has mode %o, want it read-only for mqedge", p.name, m.MountPath, *s.DefaultMode)
		}
	}
}

func checkRightsAndLimits(t *testing.T, p instance) {
	t.Helper()
	c := p.container.SecurityContext
	nonRoot := c.RunAsNonRoot
	if nonRoot == nil && p.pod.SecurityContext != nil {
		nonRoot = p.pod.SecurityContext.RunAsNonRoot
	}
	if nonRoot == nil || !*nonRoot || *c.AllowPrivilegeEscalation || !*c.ReadOnlyRootFilesystem || !slices.Equal(c.Capabilities.Drop, []core.Capability{"ALL"}) {
		t.Errorf("%s: %+v", p.name, c)
	}
	// With the fields above, this profile meets the Pod Security level restricted.
	seccomp := c.SeccompProfile
	if seccomp == nil && p.container.RestartPolicy == nil { // A sidecar cannot rely on the settings of EMQX's pod.
		seccomp = p.pod.SecurityContext.SeccompProfile
	}
	if seccomp == nil || seccomp.Type != core.SeccompProfileTypeRuntimeDefault {
		t.Errorf("%s has the seccomp profile %v", p.name, seccomp)
	}
	if p.container.Resources.Limits.Memory().IsZero() || !p.container.Resources.Limits.Cpu().IsZero() {
		t.Errorf("%s: want a memory limit, which mqedge respects, and no CPU limit, which would stall it", p.name)
	}
}
