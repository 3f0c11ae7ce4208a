package edge

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/internal/test/must"
)

// variant is fullFile after one edit.
type variant struct {
	edit string
	text string
}

// tree is a YAML document. A path has the keys of its mappings, and the positions in its lists.
type tree struct{ root any }

// removed is the value that deletes a key or an item.
type removed struct{}

func (s *site) fullTree() *tree {
	var doc tree
	must.Succeed(s.t, yaml.Unmarshal([]byte(s.addresses.Replace(fullFile)), &doc.root))
	return &doc
}

func (d *tree) text(t *testing.T) string { return string(must.Value(yaml.Marshal(d.root))(t)) }

// walk calls visit for each section and value.
func (d *tree) walk(visit func(path []string, value any)) { walkBelow(nil, d.root, visit) }

func walkBelow(path []string, section any, visit func([]string, any)) {
	children, _ := section.(map[string]any)
	if list, ok := section.([]any); ok {
		children = make(map[string]any)
		for i, item := range list {
			children[strconv.Itoa(i)] = item
		}
	}
	for _, key := range slices.Sorted(maps.Keys(children)) {
		child := append(slices.Clone(path), key)
		visit(child, children[key])
		walkBelow(child, children[key], visit)
	}
}

// get returns nil if the document lacks the path.
func (d *tree) get(path []string) (value any) {
	d.walk(func(p []string, v any) {
		if slices.Equal(p, path) {
			value = v
		}
	})
	return value
}

func (d *tree) set(path []string, value any) { d.root = withValue(d.root, path, value) }

func withValue(section any, path []string, value any) any {
	if len(path) == 0 {
		return value
	}
	if list, ok := section.([]any); ok {
		i, _ := strconv.Atoi(path[0])
		list[i] = withValue(list[i], path[1:], value)
		return slices.DeleteFunc(list, func(item any) bool { return item == removed{} })
	}
	mapping := section.(map[string]any)
	mapping[path[0]] = withValue(mapping[path[0]], path[1:], value)
	maps.DeleteFunc(mapping, func(_ string, child any) bool { return child == removed{} })
	return mapping
}

var pathStep = regexp.MustCompile(`[^.\[\]]+`)

// edited returns fullFile with another value at a path. As an operator would, it then removes what the check complains about, such as a
// route to an upstream that is gone. It returns false if nothing valid remains.
func (s *site) edited(path []string, value any) (variant, bool) {
	edit := fmt.Sprintf("%s: %q", strings.Join(path, "."), value)
	if value == (removed{}) {
		edit = "without " + strings.Join(path, ".")
	}
	doc := s.fullTree()
	for len(path) > 0 {
		doc.set(path, value)
		text := doc.text(s.t)
		c, problems := s.parse(text)
		if c != nil {
			return variant{edit, text}, true
		}
		mistake := problems[slices.IndexFunc(problems, func(p configs.Problem) bool { return !p.Warning })]
		path, value = pathStep.FindAllString(mistake.Path, -1), removed{}
		for len(path) > 0 && !s.isRemovable(doc, path) {
			path = path[:len(path)-1]
		}
	}
	return variant{}, false
}

// isRemovable reports whether a document has a key, and stays within the site without it. The defaults of addresses and directories are
// those of the host, such as its Docker Engine, or a public CA.
func (s *site) isRemovable(doc *tree, path []string) bool {
	value := doc.get(path)
	text, _ := value.(string)
	_, err := strconv.Atoi(path[len(path)-1])
	isItem := err == nil
	pointsToSite := strings.Contains(text, "127.0.0.1") || strings.Contains(text, s.dir)
	isOnByDefault := slices.Equal(path, []string{"admin"}) || slices.Equal(path, []string{"access_log"})
	return value != nil && !isOnByDefault && (isItem || !pointsToSite)
}

// variants returns the different files that result if fullFile loses one key, or if one of its listeners gets another protocol.
func (s *site) variants() []variant {
	all := []variant{{"other names", renamedFile}, {"nothing in common", otherFile}}
	add := func(v variant, valid bool) {
		if valid && !slices.ContainsFunc(all, func(known variant) bool { return known.text == v.text }) {
			all = append(all, v)
		}
	}
	add(s.edited([]string{"admin", "bind"}, ""))
	add(s.edited([]string{"access_log", "path"}, ""))
	protocol, _ := reflect.TypeFor[configs.Listener]().FieldByName("Protocol")
	doc := s.fullTree()
	doc.walk(func(path []string, _ any) {
		if s.isRemovable(doc, path) {
			add(s.edited(path, removed{}))
		}
		if isListener := len(path) == 2 && path[0] == "listeners"; isListener {
			for name := range strings.FieldsSeq(protocol.Tag.Get("one_of")) {
				add(s.edited(append(slices.Clone(path), "protocol"), name))
			}
		}
	})
	return all
}

// tryPlan makes the plan of a reload, and aborts it. It returns the steps, and the error for which the reload would fail.
func (s *site) tryPlan(h *harness, text string) (steps []component.Step, err error) {
	c, problems := s.parse(text)
	must.Succeed(s.t, problems.Err())
	h.life.exclusively(func(components *component.Set) {
		components.Inject(component.Faults{AfterUse: failAt("", &steps)})
		defer components.Inject(component.Faults{})
		p := h.newPlanner(components, h.current.Load().next(c))
		err = p.prepare()
		p.plan.Abort()
	})
	return steps, err
}
