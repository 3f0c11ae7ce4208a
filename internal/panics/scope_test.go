package panics

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// ownLocks are the types whose lock belongs to one connection. They release it with defer, unless they only assign fields under it.
var ownLocks = []string{
	"proxy.(*pendingPair)", "proxy/relay.(*Conn)", "proxy/relay.(*gracefulState)", "proxy/relay.(*independentTLS)",
	"proxy/relay.(*writeState)", "proxy/web.(*Conn)", "proxy/web.(*Endless)", "proxy/web.(*stall)", "proxy/web.(*uploads)",
}

func TestEveryLockIsSharedUnlessItBelongsToOneConnection(t *testing.T) {
	_, locked := declarations(t)
	for _, name := range locked {
		isOwn := scopeOf(module+name+".method") == perConnection
		if isOwn != slices.Contains(ownLocks, name) {
			t.Errorf("%s has a lock: list it either as shared in scopes, or in ownLocks", name)
		}
	}
}

func TestEveryScopeNamesCodeThatExists(t *testing.T) {
	names, locked := declarations(t)
	for _, name := range locked { // Such a type need not have methods.
		names = append(names, name+".")
	}
	for prefix := range scopes {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) }) {
			t.Errorf("no function or type begins with %s", prefix)
		}
	}
}

func TestTheLongestMatchDecidesAndUnknownCodeIsShared(t *testing.T) {
	for function, want := range map[string]scope{
		"crypto/tls.(*Conn).Handshake":                  perConnection,
		module + "proxy.(*setup).steps":                 perConnection,
		module + "proxy.(*conn).serve.func1":            shared,
		module + "proxy/relay.(*Relay).Handshake":       perConnection,
		module + "proxy/relay.(*Relay).Add":             shared,
		module + "proxy/budget.(*Budget).Take":          shared,
		module + "proxy/newpackage.(*Anything).Unknown": shared,
	} {
		if got := scopeOf(function); got != want {
			t.Errorf("%s has scope %d, want %d", function, got, want)
		}
	}
}

// declarations returns the functions of the packages in scopes, and their types that have a lock, named as in a stack trace.
func declarations(t *testing.T) (functions, locked []string) {
	packages := make(map[string]bool)
	for prefix := range scopes {
		path, _, _ := strings.Cut(prefix, ".")
		packages[path] = true
	}
	for path := range maps.Keys(packages) {
		for _, file := range parsePackage(t, path) {
			ast.Inspect(file, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.FuncDecl:
					functions = append(functions, path+"."+receiverOf(n)+n.Name.Name)
				case *ast.TypeSpec:
					if hasLock(n) {
						locked = append(locked, path+"."+pointerTo(n.Name.Name, n.TypeParams != nil))
					}
				}
				return true
			})
		}
	}
	return functions, locked
}

func parsePackage(t *testing.T, path string) (files []*ast.File) {
	names, err := filepath.Glob(filepath.Join("../..", path, "*.go"))
	must.Succeed(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		must.Succeed(t, err)
		files = append(files, file)
	}
	return files
}

// receiverOf returns what precedes the name of a method, or "" for a function.
func receiverOf(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	receiver, isPointer := strings.CutPrefix(types.ExprString(f.Recv.List[0].Type), "*")
	name, _, isGeneric := strings.Cut(receiver, "[")
	if !isPointer {
		return name + "."
	}
	return pointerTo(name, isGeneric) + "."
}

func pointerTo(name string, isGeneric bool) string {
	if isGeneric {
		return "(*" + name + "[...])"
	}
	return "(*" + name + ")"
}

func hasLock(spec *ast.TypeSpec) bool {
	fields, isStruct := spec.Type.(*ast.StructType)
	return isStruct && slices.ContainsFunc(fields.Fields.List, func(f *ast.Field) bool {
		return strings.HasSuffix(types.ExprString(f.Type), "Mutex")
	})
}
