package configs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// A key without effect is one that edge does not pass on. Fields are compared by name, so a new field with a common name is not noticed.
func TestEveryKeyIsUsed(t *testing.T) {
	selected := map[string]bool{}
	must.Succeed(t, filepath.WalkDir("../edge", func(file string, d fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			return err
		}
		source, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(source, func(n ast.Node) bool {
			if s, ok := n.(*ast.SelectorExpr); ok {
				selected[s.Sel.Name] = true
			}
			return true
		})
		return nil
	}))
	selected["ConnectRate"] = selected["Rates"] // edge reads it through this method, which adds the default queue.
	var check func(t reflect.Type)
	check = func(section reflect.Type) {
		for section.Kind() == reflect.Pointer || section.Kind() == reflect.Slice || section.Kind() == reflect.Map {
			section = section.Elem()
		}
		if section.Kind() != reflect.Struct || isScalar(section) {
			return
		}
		for _, f := range fieldsOf(section) {
			field := section.Field(f.index)
			if !selected[field.Name] {
				t.Errorf("%s.%s is used nowhere in edge", section.Name(), field.Name)
			}
			check(field.Type)
		}
	}
	check(reflect.TypeFor[Config]())
}
