package docs_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The table of directories must be complete, and the packages and methods must exist.
func TestTheArchitecturePageMatchesTheSource(t *testing.T) {
	page := read(t, "internals/architecture.md")
	packages, methods := source(t)
	_, table, _ := strings.Cut(page, "\n## Directories")
	table, _, _ = strings.Cut(table, "\n## ")
	for name := range packages {
		if directory, _, _ := strings.Cut(name, "/"); !strings.Contains(table, "`"+directory+"`") {
			t.Errorf("the directory of package %s has no row", name)
		}
	}
	for _, m := range regexp.MustCompile("`(\\w+/[\\w/]+)`").FindAllStringSubmatch(table, -1) {
		if !packages[m[1]] {
			t.Errorf("there is no package %s", m[1])
		}
	}
	named := regexp.MustCompile("`\\(\\*(\\w+)\\)\\.(\\w+)`").FindAllStringSubmatch(page, -1)
	if len(named) < 20 {
		t.Errorf("found only %d methods", len(named))
	}
	for _, m := range named {
		if !methods[m[1]+"."+m[2]] {
			t.Errorf("there is no method %s", m[0])
		}
	}
}

// source returns the packages of the product and their methods as Type.Method. The packages of bench count as one.
func source(t *testing.T) (packages, methods map[string]bool) {
	t.Helper()
	packages, methods = make(map[string]bool), make(map[string]bool)
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || len(d.Name()) > 2 && strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case filepath.Ext(path) != ".go":
			return nil
		}
		name, err := filepath.Rel("..", filepath.Dir(path))
		if err != nil {
			return err
		}
		if strings.HasPrefix(name, "bench") {
			name = "bench"
		}
		packages[filepath.ToSlash(name)] = true
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, d := range f.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil {
				methods[receiver(f)+"."+f.Name.Name] = true
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return packages, methods
}

// receiver returns the name of the type of a method.
func receiver(f *ast.FuncDecl) string {
	of := f.Recv.List[0].Type
	if pointer, ok := of.(*ast.StarExpr); ok {
		of = pointer.X
	}
	if generic, ok := of.(*ast.IndexExpr); ok {
		of = generic.X
	}
	if name, ok := of.(*ast.Ident); ok {
		return name.Name
	}
	return ""
}
