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
		keys = append(keys, "username: "+Value(c.Username))
	}
	if c.PasswordFile != "" {
		keys = append(keys, "password: "+c.PasswordValue())
	}
	switch {
	case c.Topic == HookSafeTopic:
		keys = append(keys, "topic: "+HookSafeTopic) // It needs no quotes.
	case c.Topic != "":
		keys = append(keys, "topic: "+Value(c.Topic))
	}
	return "{" + strings.Join(keys, ", ") + "}"
}

// PasswordValue returns the reference to the password file as YAML.
func (c DeliveryCheck) PasswordValue() string { return strconv.Quote("${file:" + c.PasswordFile + "}") }

// Line returns the key with its value, behind a # unless the check is on.
func (c DeliveryCheck) Line() string {
	if c.On {
		return "delivery: " + c.Value()
	}
	return "#delivery: " + c.Value()
}
