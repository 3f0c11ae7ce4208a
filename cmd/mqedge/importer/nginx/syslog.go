package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// errorLog imports the first error_log that goes to syslog. A stream-level error_log overrides the top-level one, as in nginx.
func (im *importer) errorLog(root *directive, streams []*directive) {
	for _, block := range append(slices.Clone(streams), root) {
		for _, d := range block.named("error_log") {
			switch {
			case !toSyslog(d):
			case im.Config.Log.Syslog == nil:
				d.translated = true
				im.Config.Log.Syslog = im.syslog(d)
			default:
				d.translated = true
				im.note(d, "skipped, because mqedge sends its log to only one syslog server: see log.syslog")
			}
		}
	}
}

func toSyslog(log *directive) bool {
	return len(log.args) > 0 && strings.HasPrefix(log.args[0], "syslog:")
}

// syslog returns the server of syslog:server=ADDRESS,facility=F,tag=T, or nil if it cannot be used.
func (im *importer) syslog(log *directive) *configs.Syslog {
	s := configs.DefaultSyslog()
	s.Facility = "local7"
	s.Tag = "nginx"
	s.Format = "rfc3164"
	for option := range strings.SplitSeq(strings.TrimPrefix(log.args[0], "syslog:"), ",") {
		switch key, value, _ := strings.Cut(option, "="); {
		case key == "server" && strings.HasPrefix(value, "unix:"):
			s.Address = strings.TrimPrefix(value, "unix:")
		case key == "server":
			s.Address = "udp://" + value
		case key == "facility": // nginx has other names for the numbers 5, 9 and 15
			s.Facility = strings.NewReplacer("intern", "syslog", "clock", "cron", "cron", "clock").Replace(value)
		case key == "tag":
			s.Tag = value
		case key == "severity" && value != "info" && log.name == "access_log":
			im.note(log, "%s is skipped, because access log lines always have the severity info", convert.Quote(option))
		case key == "nohostname" && !strings.Contains(log.args[0], "server=unix:"):
			im.note(log, "nohostname is skipped, because lines that are sent over the network always include the host name")
		}
	}
	return im.Syslog(log.place(), s)
}
