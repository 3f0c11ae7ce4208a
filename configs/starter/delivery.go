package starter

import (
	"strconv"
	"strings"
)

// DeliveryCheck is the key health.delivery of an upstream. The zero value is an anonymous check that is written as a comment.
type DeliveryCheck struct {
	On           bool // Otherwise it is only suggested, in a comment.
	Username     string
	PasswordFile string
	Topic        string // "" is the default.
}

// Value returns the value of the key as one line of YAML.
func (c DeliveryCheck) Value() string {
	var keys []string
	if c.Username != "" {
		keys = append(keys, "username: "+value(c.Username))
	}
	if c.PasswordFile != "" {
		keys = append(keys, "password: "+strconv.Quote("${file:"+c.PasswordFile+"}"))
	}
	switch {
	case c.Topic == HookSafeTopic:
		keys = append(keys, "topic: "+HookSafeTopic) // It needs no quotes.
	case c.Topic != "":
		keys = append(keys, "topic: "+value(c.Topic))
	}
	return "{" + strings.Join(keys, ", ") + "}"
}

// Line returns the key with its value, behind a # unless the check is on.
func (c DeliveryCheck) Line() string {
	if c.On {
		return "delivery: " + c.Value()
	}
	return "#delivery: " + c.Value()
}
