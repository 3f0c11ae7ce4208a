package survey

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// suggestedLogin is the login that comments and ACL rules show if the operator has given none.
var suggestedLogin = Login{Username: "mqedge", PasswordFile: "mqedge.password"}

// Login has the credentials for probing the brokers. The delivery check gets them too. The zero value is anonymous.
type Login struct {
	Username     string
	PasswordFile string // The path that the configuration gets. It is "" for the login of an existing check.

	password string
}

// ReadLogin reads the password in the same way as the edge will.
func ReadLogin(username, passwordFile string) (Login, error) {
	if strings.Contains(passwordFile, "}") {
		return Login{}, fmt.Errorf("a configuration cannot refer to %s, because that path has a }: rename it", passwordFile)
	}
	password, err := configs.ReadValue(passwordFile)
	switch {
	case err != nil:
		return Login{}, err
	case password == "":
		return Login{}, fmt.Errorf("%s is empty: write the password into it", passwordFile)
	}
	return Login{Username: username, PasswordFile: passwordFile, password: password}, nil
}

// IsAnonymous reports whether there is no login.
func (l Login) IsAnonymous() bool { return l == Login{} }

// Flags returns the flags that pass this login to init or import. There are none for an anonymous login, or for that of an existing check.
func (l Login) Flags() []string {
	if l.PasswordFile == "" {
		return nil
	}
	return []string{"--username", l.Username, "--password-file", l.PasswordFile}
}

// orCheckLogin returns l, or the login of the upstream's delivery check if l is anonymous.
func (l Login) orCheckLogin(u *configs.Upstream) Login {
	if check := u.Health.Delivery; l.IsAnonymous() && check != nil {
		return Login{Username: check.Username, password: check.Password}
	}
	return l
}

func (l Login) enabledCheck(topic string) starter.DeliveryCheck {
	if topic == configs.DeliveryTopic {
		topic = ""
	}
	return starter.DeliveryCheck{On: true, Username: l.Username, PasswordFile: l.PasswordFile, Topic: topic}
}

func (l Login) commentedOutCheck() starter.DeliveryCheck {
	return starter.DeliveryCheck{Username: l.Username, PasswordFile: l.PasswordFile}
}

// sayRules prints the ACL rules that the delivery checks need. A user's rules also cover this package's probes, and
// [starter.HookSafeTopic] in case hooks are added later. They must suit every version: EMQX 4 crashes on {username, ...} and on the action
// all.
func sayRules(say SayFunc, given Login, all []Settings) {
	users := []string{given.Username}
	needsAnonymousRules := false
	for _, s := range all {
		users = append(users, s.Delivery.Username, s.TestLogin.Username)
		if s.Delivery.Username == "" && s.Delivery.Topic == starter.HookSafeTopic {
			needsAnonymousRules = true
		}
	}
	users = slices.DeleteFunc(users, func(user string) bool { return user == "" })
	slices.Sort(users)
	for _, user := range slices.Compact(users) {
		say("The user %s needs these rules at the top of EMQX's acl.conf, for the delivery check and for the names of the nodes:", admin.Printable(user))
		say(`  {allow, {user, %q}, publish, ["%s/#", "%s/#"]}.`, user, configs.DeliveryTopic, starter.HookSafeTopic)
		say(`  {allow, {user, %q}, subscribe, ["%s/#", "%s/#", "%s+/clients/+/connected"]}.`,
			user, configs.DeliveryTopic, starter.HookSafeTopic, eventPrefix)
	}
	if needsAnonymousRules {
		say("From 6.3 on, EMQX's default ACL refuses the topic of the delivery check, and such a node gets no clients.")
		say("Put these rules, with the edge's address, at the top of acl.conf:")
		say(`  {allow, {ipaddr, "127.0.0.1"}, publish, ["%s/#"]}.`, starter.HookSafeTopic)
		say(`  {allow, {ipaddr, "127.0.0.1"}, subscribe, ["%s/#"]}.`, starter.HookSafeTopic)
	}
}
