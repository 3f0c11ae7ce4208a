package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/doctor"
	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

var update = flag.Bool("update", false, "write the generated pages of the manual again")

const jsonPage = "../../docs/reference/json.md"

// printed has what each command prints with --json.
func printed() []struct {
	command string
	value   any
} {
	return []struct {
		command string
		value   any
	}{
		{"status", admin.Status{}},
		{"top", terminal.TopReport{}},
		{"events", journal.EventList{}},
		{"connections", admin.ConnectionList{}},
		{"connections ID --all-edges", admin.DeviceSearch{}},
		{"refused", admin.RefusedList{}},
		{"connections --by FIELD", admin.Groups{}},
		{"refused --by FIELD", admin.Groups{}},
		{"reconnects", reconnect.Report{}},
		{"kick FILTERS", admin.Kicking{}},
		{"kick --list", []admin.Block{}},
		{"drain --dry-run", maintenance.Forecast{}},
		{"members", []gossip.Member{}},
		{"route LISTENER", admin.RouteList{}},
		{"route LISTENER UPSTREAM SHARE", admin.Rerouting{}},
		{"health", healthReport{}},
		{"check FILE", configs.Problems{}},
		{"doctor [FILE]", doctor.Report{}},
		{"explain [KEY]", configs.Key{}},
		{"version", build{}},
	}
}

// Scripts rely on these fields. Add fields, but never rename or remove one.
func TestThePageListsTheFieldsOfAllJSON(t *testing.T) {
	page := string(must.Value(os.ReadFile(jsonPage))(t))
	listed := make(map[string]string)
	for _, p := range printed() {
		page = withFields(t, page, p.command, fields(t, p.command, p.value, listed))
	}
	if *update {
		must.Succeed(t, os.WriteFile(jsonPage, []byte(page), 0o644))
	}
	want := must.Value(os.ReadFile(jsonPage))(t)
	if page == string(want) {
		return
	}
	now := strings.Split(page, "\n")
	for line := range strings.SplitSeq(string(want), "\n") {
		if !slices.Contains(now, line) {
			t.Errorf("%q is gone, and scripts may need it", line)
		}
	}
	t.Errorf("%s is not up to date: run this test with -update, and read the difference", jsonPage)
}

// withFields replaces the list of fields in the section of a command, which is the section's text block. The introduction and the examples
// are written by hand.
func withFields(t *testing.T, page, command, list string) string {
	t.Helper()
	heading := "\n## mqedge " + command + "\n"
	before, section, _ := strings.Cut(page, heading)
	introduction, rest, found := strings.Cut(section, "```text\n")
	if !found || strings.Contains(introduction, "\n## ") {
		t.Fatalf("%s needs the section %q, with an introduction and an empty text block", jsonPage, strings.TrimSpace(heading))
	}
	_, after, _ := strings.Cut(rest, "```\n")
	return before + heading + introduction + "```text\n" + list + "```\n" + after
}

// fields returns the paths of all fields in the JSON of a command, with what they hold. An object that the page has listed before becomes a
// reference. listed maps each such object, as it is printed, to its place.
func fields(t *testing.T, command string, value any, listed map[string]string) string {
	t.Helper()
	const minFieldsForReference = 4
	v := reflect.New(reflect.TypeOf(value)).Elem()
	fill(v, nil)
	text, err := json.Marshal(v.Interface())
	if err != nil {
		t.Fatal(err)
	}
	var tree any
	if err := json.Unmarshal(text, &tree); err != nil {
		t.Fatal(err)
	}
	var lines [][2]string
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			object := fmt.Sprint(v)
			if place, ok := listed[object]; ok && len(v) >= minFieldsForReference {
				lines = append(lines, [2]string{path, "as " + strings.TrimSuffix(place, " in mqedge "+command)})
				return
			}
			listed[object] = strings.TrimPrefix(path+" in mqedge "+command, ". ")
			delete(v, "override") // It is sent only for the commands of commit 021041bf, which fail without it. Scripts must not rely on it.
			for _, name := range slices.Sorted(maps.Keys(v)) {
				walk(strings.TrimSuffix(path, ".")+"."+name, v[name])
			}
			return
		case []any:
			if len(v) > 0 {
				walk(path+"[]", v[0])
				return
			}
			lines = append(lines, [2]string{path, "list"})
		case bool:
			lines = append(lines, [2]string{path, "true or false"})
		case float64:
			lines = append(lines, [2]string{path, "number"})
		case string:
			kind := "text"
			if _, err := time.Parse(time.RFC3339, v); err == nil {
				kind = "time"
			}
			lines = append(lines, [2]string{path, kind})
		default:
			t.Errorf("%s is %v", path, v)
		}
	}
	walk(".", tree)
	width := 0
	for _, l := range lines {
		width = max(width, len(l[0]))
	}
	var b strings.Builder
	for _, l := range lines {
		fmt.Fprintf(&b, "%-*s  %s\n", width, l[0], l[1])
	}
	return b.String()
}

// fill gives every field a value, so that none is omitted. Lists and maps get one element. A type within itself has only the fields that are
// never omitted.
func fill(v reflect.Value, within []reflect.Type) {
	switch v.Interface().(type) {
	case time.Time:
		v.Set(reflect.ValueOf(time.Unix(1, 0).UTC()))
		return
	case netip.Addr:
		v.Set(reflect.ValueOf(netip.MustParseAddr("10.0.0.1")))
		return
	case netip.Prefix:
		v.Set(reflect.ValueOf(netip.MustParsePrefix("10.0.0.0/24")))
		return
	case netip.AddrPort:
		v.Set(reflect.ValueOf(netip.MustParseAddrPort("10.0.0.1:1883")))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		if slices.Contains(within, v.Type()) {
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				fill(v.Field(i), append(slices.Clip(within), v.Type()))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), within)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), within)
	case reflect.Map:
		key, element := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		key.SetString("NAME")
		fill(element, within)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, element)
	case reflect.String:
		v.SetString("\xff") // so that a field for bytes that are no text is there, too
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float32, reflect.Float64:
		v.SetFloat(1)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(1)
	}
}
