package configs

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
)

// Syslog is a server that receives a log.
type Syslog struct {
	Address  string `yaml:"address" kind:"syslog" required:"write udp://HOST:PORT, tcp://HOST:PORT or /dev/log"`
	Facility string `yaml:"facility" default:"daemon" one_of:"kern user mail daemon auth syslog lpr news uucp cron authpriv ftp ntp audit alert clock local0 local1 local2 local3 local4 local5 local6 local7"`
	Tag      string `yaml:"tag" default:"mqedge" kind:"tag"`
	Format   string `yaml:"format" default:"rfc5424" one_of:"rfc5424 rfc3164"`
}

// Server returns the network, which is udp, tcp or unix, and the address in it.
func (s *Syslog) Server() (network, address string) {
	if strings.HasPrefix(s.Address, "/") {
		return "unix", s.Address
	}
	network, address, _ = strings.Cut(s.Address, "://")
	return network, address
}

// Set sets a key as if it were written in a file. After an error s is unchanged.
func (s *Syslog) Set(key, text string) error {
	for _, f := range fieldsOf(reflect.TypeFor[Syslog]()) {
		if f.key == key && text != "" {
			return new(decoder).read(text, reflect.ValueOf(s).Elem().Field(f.index), f.tag, path{})
		}
	}
	return fmt.Errorf("%s has no value", key)
}

// DefaultSyslog returns a section in which no key is written.
func DefaultSyslog() Syslog { return defaultOf(reflect.TypeFor[Syslog]()).Interface().(Syslog) }

func (c *checker) checkLogs() {
	access := c.cfg.AccessLog
	if access.Syslog != nil && access.Path != "-" && access.Path != "" {
		c.errorfOnce("access_log.path", "the access log goes to a file or to syslog, not to both: remove path or syslog")
	}
	for at, s := range map[string]*Syslog{"log.syslog.tag": c.cfg.Log.Syslog, "access_log.syslog.tag": access.Syslog} {
		if s != nil && s.Tag == "" {
			c.errorfOnce(at, "is empty: write a name such as mqedge")
		}
	}
}

// checkSyslog returns the address of a syslog server as a path, or as a URL with a port.
func checkSyslog(text string) (string, error) {
	if file := strings.TrimPrefix(text, "unix://"); strings.HasPrefix(file, "/") {
		return file, nil
	}
	network, address, isURL := strings.Cut(text, "://")
	if !isURL && (checkAddress(text) == nil || checkHost(text) == nil) {
		return "", fmt.Errorf("%s has no protocol: write udp://%s or tcp://%s", quote(text), text, text)
	}
	if network != "udp" && network != "tcp" || address == "" {
		return "", fmt.Errorf("%s is not a syslog address: write udp://HOST:PORT, tcp://HOST:PORT or a socket such as /dev/log", quote(text))
	}
	if !strings.Contains(address, ":") || strings.HasSuffix(address, "]") {
		address += ":514"
	}
	return network + "://" + address, checkAddress(address)
}

// syslogTag fits both formats. The length is that of APP-NAME in RFC 5424 section 6.
var syslogTag = regexp.MustCompile(`^[A-Za-z0-9_./-]{1,48}$`)

func checkSyslogTag(text string) error {
	if !syslogTag.MatchString(text) {
		return fmt.Errorf("%s is not a syslog tag: write up to 48 letters, digits and _ . / -", quote(text))
	}
	return nil
}
