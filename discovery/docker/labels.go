package docker

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	prefix = "mqedge."

	// Limits of gossip for announcements.
	maxService = 128
	maxTags    = 16
	maxTag     = 128
	maxValue   = 256

	maxName = 64 // For endpoint names, as in the configuration.

	maxServices = 64 // for one container
	remedyName  = "set it to the service name that the edges use in upstreams.NAME.gossip"
)

// serviceSpec is a service as defined by the labels of a container.
type serviceSpec struct {
	index     string // "" or "0.", "1.", …
	service   string
	name      string
	port      int // The port inside the container; 0 if not set.
	weight    int
	sendProxy string
	network   string
	tags      map[string]string
	check     Check
	checkPort int // The health check's port inside the container; 0 if not set.
}

// label returns the full name of a label.
func (s serviceSpec) label(key string) string { return prefix + s.index + key }

// labelled reports whether a container has labels of mqedge.
func labelled(labels map[string]string) bool {
	for name := range labels {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// setters parse the labels of a service, by name.
var setters = map[string]func(*serviceSpec, string) error{
	"service": func(s *serviceSpec, v string) error {
		s.service = v
		return printable(v, maxService)
	},
	"name": func(s *serviceSpec, v string) error {
		s.name = v
		return printable(v, maxName)
	},
	"port": func(s *serviceSpec, v string) (err error) {
		s.port, err = parsePort(v)
		return err
	},
	"weight": func(s *serviceSpec, v string) error {
		n, err := strconv.ParseUint(v, 10, 16)
		if err != nil || n == 0 {
			return fmt.Errorf("%q is not a number from 1 to 65535", sanitize(v))
		}
		s.weight = int(n)
		return nil
	},
	"send_proxy": func(s *serviceSpec, v string) error {
		s.sendProxy = v
		return oneOf(v, "off", "v1", "v2")
	},
	"network": func(s *serviceSpec, v string) error {
		s.network = v
		return printable(v, maxService)
	},
	"check":          (*serviceSpec).setCheck,
	"check.interval": func(s *serviceSpec, v string) error { return setDuration(&s.check.Interval, v) },
	"check.timeout":  func(s *serviceSpec, v string) error { return setDuration(&s.check.Timeout, v) },
	"check.rise":     func(s *serviceSpec, v string) error { return setCount(&s.check.Rise, v) },
	"check.fall":     func(s *serviceSpec, v string) error { return setCount(&s.check.Fall, v) },
}

// setCheck parses TYPE, TYPE:PORT and TYPE:PORT/PATH, and for http and emqx also TYPE/PATH.
func (s *serviceSpec) setCheck(text string) error {
	rest, path := text, ""
	if i := strings.IndexByte(text, '/'); i >= 0 {
		rest, path = text[:i], text[i:]
	}
	kind, port, hasPort := strings.Cut(rest, ":")
	if err := oneOf(kind, "none", "tcp", "mqtt", "http", "emqx", "grpc"); err != nil {
		return err
	}
	s.check.Type, s.check.Path = kind, path
	switch {
	case kind == "none" && (hasPort || path != ""):
		return fmt.Errorf("%q: the check type none takes no port or path: remove them", sanitize(text))
	case path != "" && kind != "http" && kind != "emqx":
		return fmt.Errorf("%q: the check type %s takes no path: remove it", sanitize(text), kind)
	case strings.ContainsAny(path, " #") || printable(path+".", 1024) != nil:
		return fmt.Errorf("%q is not a valid URL path: write a space as %%20 and # as %%23", sanitize(path))
	case !hasPort:
		return nil
	}
	var err error
	s.checkPort, err = parsePort(port)
	return err
}

func setDuration(d *time.Duration, text string) error {
	v, err := time.ParseDuration(text)
	if err != nil || v < 100*time.Millisecond || v > time.Hour {
		return fmt.Errorf("%q is not a duration from 100ms to 1h, such as 5s", sanitize(text))
	}
	*d = v
	return nil
}

func setCount(n *int, text string) error {
	v, err := strconv.ParseUint(text, 10, 16)
	if err != nil || v == 0 {
		return fmt.Errorf("%q is not a number from 1 to 65535", sanitize(text))
	}
	*n = int(v)
	return nil
}

func oneOf(v string, words ...string) error {
	if slices.Contains(words, v) {
		return nil
	}
	return fmt.Errorf("%q is not one of %s", sanitize(v), strings.Join(words, ", "))
}

// printable returns an error for names that gossip does not accept.
func printable(v string, limit int) error {
	switch {
	case v == "":
		return fmt.Errorf("the value is empty")
	case len(v) > limit:
		return fmt.Errorf("the value has %d bytes, which exceeds the maximum of %d", len(v), limit)
	case !utf8.ValidString(v) || strings.ContainsFunc(v, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("%q contains unprintable characters", sanitize(v))
	}
	return nil
}

// parseLabels returns the services ordered by their numbers, the one without a number first. Unknown labels only cause warnings: an older
// mqedge must not ignore a container because of a newer label.
func parseLabels(labels map[string]string) (specs []serviceSpec, warnings []string, err error) {
	byIndex := make(map[string]*serviceSpec)
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		rest, ours := strings.CutPrefix(name, prefix)
		if !ours {
			continue
		}
		index := ""
		if first, after, ok := strings.Cut(rest, "."); ok && isNumber(first) {
			index, rest = first+".", after
		}
		set, known := setters[rest]
		tag, isTag := strings.CutPrefix(rest, "tags.")
		if !known && !isTag {
			warnings = append(warnings, fmt.Sprintf("label %s is unknown and ignored: the known labels are %s and tags.NAME",
				sanitize(name), strings.Join(slices.Sorted(maps.Keys(setters)), ", ")))
			continue
		}
		s := byIndex[index]
		if s == nil {
			if len(byIndex) == maxServices {
				return nil, warnings, fmt.Errorf("the labels %s* define more than the maximum of %d services", prefix, maxServices)
			}
			s = &serviceSpec{index: index}
			byIndex[index] = s
		}
		value := strings.TrimSpace(labels[name])
		if isTag {
			err = s.setTag(tag, value)
		} else {
			err = set(s, value)
		}
		if err != nil {
			return nil, warnings, fmt.Errorf("label %s: %w", sanitize(name), err)
		}
	}
	if len(byIndex) == 0 {
		return nil, warnings, fmt.Errorf("label %sservice is missing: %s", prefix, remedyName)
	}
	for _, s := range byIndex {
		if s.service == "" {
			return nil, warnings, fmt.Errorf("label %s is missing: %s", s.label("service"), remedyName)
		}
		if s.check.Type == "none" && (s.check.Interval != 0 || s.check.Timeout != 0 || s.check.Rise != 0 || s.check.Fall != 0) {
			warnings = append(warnings, fmt.Sprintf("labels %s have no effect with %s=none", s.label("check.*"), s.label("check")))
		}
		specs = append(specs, *s)
	}
	slices.SortFunc(specs, func(a, b serviceSpec) int {
		if len(a.index) != len(b.index) {
			return len(a.index) - len(b.index)
		}
		return strings.Compare(a.index, b.index)
	})
	return specs, warnings, nil
}

func (s *serviceSpec) setTag(name, value string) error {
	if err := printable(name, maxTag); err != nil {
		return err
	}
	if err := printable(value, maxValue); err != nil && value != "" { // Unlike a name, a tag's value may be empty.
		return err
	}
	if s.tags == nil {
		s.tags = make(map[string]string)
	}
	s.tags[name] = value
	if len(s.tags) > maxTags {
		return fmt.Errorf("there are more than %d tags", maxTags)
	}
	return nil
}

func isNumber(s string) bool {
	return s != "" && len(s) <= 4 && strings.Trim(s, "0123456789") == ""
}
