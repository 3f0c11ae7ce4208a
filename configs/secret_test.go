package configs

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// fillSecrets creates every section below v, with one item in each list, and gives every secret the value. It returns their number.
func fillSecrets(v reflect.Value, tag reflect.StructTag, value string) (filled int) {
	switch t := v.Type(); {
	case isScalar(t) && isSecret(tag):
		v.SetString(value)
		return 1
	case isScalar(t):
		return 0
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		return fillSecrets(v.Elem(), tag, value)
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		return fillSecrets(v.Index(0), tag, value)
	case t.Kind() == reflect.Map:
		item := reflect.New(t.Elem()).Elem()
		filled = fillSecrets(item, tag, value)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(reflect.ValueOf("name"), item)
		return filled
	}
	for _, f := range fieldsOf(v.Type()) {
		filled += fillSecrets(v.Field(f.index), f.tag, value)
	}
	return filled
}

func TestNoFieldThatIsTaggedAsASecretIsShown(t *testing.T) {
	var first, second Config
	secrets := fillSecrets(reflect.ValueOf(&first).Elem(), "", "hush-1")
	fillSecrets(reflect.ValueOf(&second).Elem(), "", "hush-2")
	for name, output := range map[string]string{
		"the public configuration": string(first.Public()),
		"the changes of a reload":  strings.Join(Changes(&first, &second), "\n"),
		"an added item":            summary(reflect.ValueOf(first), ""),
	} {
		if strings.Contains(output, "hush") {
			t.Errorf("%s has a secret:\n%s", name, output)
		}
	}
	if kept := strings.Count(string(first.YAML()), "hush"); kept != secrets || secrets == 0 {
		t.Errorf("the configuration itself has %d of %d secrets", kept, secrets)
	}
}

func TestAPrintedSecretStaysInItsFileOrVariable(t *testing.T) {
	dir := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "password"), []byte("hush-file\n"), 0o600))
	t.Setenv("TOKEN", "hush-variable")
	cfg, problems := parseText(dir, `
listeners:
  mqtt: {bind: ":1883", upstream: emqx.example}
  web:
    bind: ":8080"
    protocol: http
    request_headers: {Authorization: "Bearer ${TOKEN}"}
    routes: [{path: /a, upstream: app}, {upstream: app, request_headers: {X-Key: "a ${file:password} b"}}]
upstreams:
  app: {endpoints: [10.0.0.2:80]}
  emqx.example:
    endpoints: [10.0.0.1:1883, 10.0.0.3:1883]
    health:
      active: &login {type: mqtt, username: monitor, password: "${file:password}"}
      delivery: {username: monitor, password: "$${file:literal}${file:password}"}
  merged: {endpoints: [10.0.0.4:1883], health: {active: {<<: *login}}}
`)
	must.Succeed(t, problems.Err())
	printed := string(cfg.YAML())
	if strings.Contains(printed, "hush") {
		t.Errorf("the printed configuration has a secret:\n%s", printed)
	}
	again, problems := parseText(t.TempDir(), printed)
	must.Succeed(t, problems.Err())
	if !reflect.DeepEqual(again, cfg) {
		t.Errorf("in another directory, the printed configuration differs: %q", Changes(cfg, again))
	}
}

func TestAnEmptySecretFileIsReportedWhateverElseTheValueHas(t *testing.T) {
	dir := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "token"), []byte("\n"), 0o600))
	for _, value := range []string{"${file:token}", "Bearer ${file:token}"} {
		_, problems := parseText(dir, `
listeners: {mqtt: {bind: ":1883", upstream: emqx}}
upstreams: {emqx: {endpoints: [10.0.0.1:1883], health: {active: {type: emqx, authorization: "`+value+`"}}}}
`)
		if len(problems) != 1 || !strings.Contains(problems[0].Message, "token is empty") {
			t.Errorf("the problems of %q are %v, want that the file is empty", value, problems)
		}
	}
}

func TestTheMessageAboutAnUnquotedSecretDoesNotShowIt(t *testing.T) {
	for _, place := range []string{
		"upstreams: {emqx: {health: {delivery: {username: u, password: VALUE }}}}",
		"listeners: {web: {request_headers: {Authorization: VALUE }}}",
	} {
		for _, value := range []string{"!hush", "a,hush", "a,b,hush", "*hush", "&hush", "[hush]", "{hush}", "@hush", "%hush", "a: hush", "|hush"} {
			_, problems := Parse("mqedge.yaml", []byte(strings.Replace(place, "VALUE", value, 1)))
			if err := problems.Err(); err == nil || strings.Contains(err.Error(), "hush") {
				t.Errorf("%s: %v", value, err)
			}
		}
	}
}
