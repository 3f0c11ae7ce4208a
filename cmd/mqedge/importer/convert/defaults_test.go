package convert

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

// A section that starts from Go's zero value works until it gets a key with another default. From then on, imports set that key to zero.
func TestGeneratedSectionsStartFromTheirDefaults(t *testing.T) {
	sections := map[string]bool{}
	addSections(sections, reflect.TypeFor[configs.Config]())
	var files []string
	for _, dir := range []string{"../*", "../../nodenames", "../../starter"} {
		files = append(files, must.Value(filepath.Glob(dir+"/*.go"))(t)...)
	}
	positions := token.NewFileSet()
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := parser.ParseFile(positions, file, nil, parser.SkipObjectResolution)
		must.Succeed(t, err)
		for n := range ast.Preorder(source) {
			if name := createdType(n); sections[name] {
				t.Errorf("%s: this %s lacks its defaults: start from a function of configs/defaults.go", positions.Position(n.Pos()), name)
			}
		}
	}
}

// addSections adds the names of all sections that t contains, such as "configs.Listener".
func addSections(names map[string]bool, t reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		addSections(names, t.Elem())
	case reflect.Struct:
		for field := range t.Fields() {
			if field.Tag.Get("yaml") != "" {
				names[t.String()] = true
				addSections(names, field.Type)
			}
		}
	}
}

// createdType returns the type of which n creates a value with a literal, with var or with new, or else "".
func createdType(n ast.Node) string {
	switch n := n.(type) {
	case *ast.CompositeLit:
		return literalType(n)
	case *ast.ValueSpec:
		if n.Values == nil {
			return types.ExprString(n.Type)
		}
	case *ast.CallExpr:
		if types.ExprString(n.Fun) == "new" {
			return types.ExprString(n.Args[0])
		}
	}
	return ""
}

// literalType returns the type of a literal, or that of its elements if they omit it, as in []T{{}}.
func literalType(literal *ast.CompositeLit) string {
	name := types.ExprString(literal.Type)
	for _, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			element = pair.Value
		}
		if inner, ok := element.(*ast.CompositeLit); ok && inner.Type == nil {
			return name[strings.LastIndexAny(name, "]*")+1:]
		}
	}
	return name
}
