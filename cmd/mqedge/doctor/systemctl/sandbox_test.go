package systemctl

import "testing"

func TestTheSandboxOfAUnitHidesAndProtectsOnlyItsPaths(t *testing.T) {
	u := parseUnits(`ProtectSystem=strict
ProtectHome=yes
PrivateTmp=yes
LogsDirectory=mqedge
ReadWritePaths=-/srv/logs /opt/state
InaccessiblePaths=-/etc/ssh
`)[0]
	for path, want := range map[string]struct{ hiddenBy, readOnlyBy string }{
		"/var/log/mqedge/a.log":       {},
		"/var/log/private/mqedge":     {},
		"/srv/logs/a.log":             {},
		"/tmp":                        {},
		"/tmp/key.pem":                {"PrivateTmp=", ""},
		"/home/a/key.pem":             {"ProtectHome=", ""},
		"/etc/ssh/key":                {"InaccessiblePaths=", "ProtectSystem="},
		"/var/log/mqedge-agent/a.log": {"", "ProtectSystem="},
	} {
		if hiddenBy, readOnlyBy := u.HiddenBy(path), u.ReadOnlyBy(path); hiddenBy != want.hiddenBy || readOnlyBy != want.readOnlyBy {
			t.Errorf("%s is hidden by %q and read-only by %q, want %+v", path, hiddenBy, readOnlyBy, want)
		}
		if got := Unit(nil).HiddenBy(path) + Unit(nil).ReadOnlyBy(path); got != "" {
			t.Errorf("without a unit, %s is restricted by %s", path, got)
		}
	}
}
