package main

import (
	"path/filepath"
	"testing"
)

// sudoInstall has neither Go nor git in its PATH.
const sudoInstall = `PATH="$PWD/sudo" make install PREFIX="$PWD/prefix"`

// tinyProgram stands in for mqedge, so that a build takes a moment. It answers every command with its variant and version.
var tinyProgram = tree{
	"go.mod": []byte("module example.com/tiny\n\ngo 1.27\n"),
	"cmd/mqedge/main.go": []byte(`package main
		import ("os"; "example.com/tiny/part")
		var release string
		func main() { os.Stdout.WriteString(part.Variant + release) }`),
	"part/static.go":     []byte("//go:build !libcrypto\n\npackage part\nconst Variant = `static`\n"),
	"part/libcrypto.go":  []byte("//go:build libcrypto\n\npackage part\nconst Variant = `libcrypto`\n"),
	"part/files.go":      []byte("package part\nimport `embed`\n//go:embed ui *.tmpl\nvar Files embed.FS\n"),
	"part/first.tmpl":    nil,
	"part/ui/an icon/up": nil,
}

// enterTinySource changes to a directory with tinyProgram and the real Makefile and scripts.
func enterTinySource(t *testing.T) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "the source")
	must(t, tinyProgram.write(dir))
	shell(t, "cp -r --parents Makefile deploy/packages deploy/systemd '"+dir+"'")
	t.Chdir(dir)
	shell(t, "mkdir sudo musl; ln -s $(type -P make cat cksum dirname install mkdir sed) sudo; ln -s $(type -P false) musl/getconf")
}

func TestInstallChoosesTheProgramOfTheLastBuild(t *testing.T) {
	for name, c := range map[string]struct{ before, flags, want string }{
		"glibc":                  {`make build; test "$(./mqedge)" = static`, "", "libcrypto"},
		"musl":                   {`PATH="$PWD/musl:$PATH" make build`, "", "static"},
		"no loader":              {"make build; chmod -x .built-libcrypto", "", "static"},
		"STATIC for install":     {"make build", "STATIC=1", "static"},
		"STATIC for build":       {"make build VERSION=1; make build VERSION=2 STATIC=1", "", "static2"},
		"another version":        {"make build VERSION=1; make build VERSION=2", "", "libcrypto2"},
		"nothing to link":        {"make build; touch go.mod; make build", "", "libcrypto"},
		"only times changed":     {"make build; touch go.mod part/*", "", "libcrypto"},
		"files beside sources":   {"make build; touch README.md mqedge.yaml cert.pem part/a_test.go part/ui/.swp", "", "libcrypto"},
		"another program's code": {"make build; mkdir bench; touch bench/main.go", "", "libcrypto"},
		"a demo in between":      {"make build VERSION=1; make demo", "", "libcrypto1"},
		"a demo and STATIC":      {"make build VERSION=1; make demo", "STATIC=1", "static1"},
	} {
		t.Run(name, func(t *testing.T) {
			enterTinySource(t)
			shell(t, c.before)
			shell(t, sudoInstall+" "+c.flags, "/prefix/bin/mqedge: "+c.want)
			if got := shell(t, "prefix/bin/mqedge"); got != c.want {
				t.Errorf("installed %s, want %s", got, c.want)
			}
		})
	}
}

func TestInstallRefusesAStaleBuild(t *testing.T) {
	const changed, unbuilt = "the sources have changed", "has not run, or has failed"
	for name, c := range map[string]struct{ before, want string }{
		"nothing built":             {"true", unbuilt},
		"only a demo":               {"make demo; test ! -e mqedge-libcrypto", unbuilt},
		"a failed second build":     {"make build; echo mistake >>part/libcrypto.go; ! make build", unbuilt},
		"an edit":                   {"make build; echo >>part/libcrypto.go", changed},
		"a newer static program":    {"make build; echo >>part/files.go; make demo", changed},
		"a newer libcrypto program": {"make build; echo >>part/files.go; make build-libcrypto", changed},
		"go.mod":                    {"make build; echo >>go.mod", changed},
		"a new file":                {"make build; touch part/new.go", changed},
		"a deleted file":            {"make build; rm part/files.go", changed},
		"an embedded file":          {"make build; echo >>part/ui/an?icon/up", changed},
		"a new embedded file":       {"make build; touch part/second.tmpl", changed},
	} {
		t.Run(name, func(t *testing.T) {
			enterTinySource(t)
			shell(t, c.before)
			shell(t, "! "+sudoInstall, c.want, "Run 'make build'")
			shell(t, "test ! -e prefix")
		})
	}
}

func TestABuildWithoutGoKeepsThePreviousBuild(t *testing.T) {
	for name, c := range map[string]struct{ before, want string }{
		"no go":         {"true", "go is not in the PATH"},
		"go is too old": {`printf '#!/bin/sh\necho too old >&2; exit 1' >sudo/go; chmod +x sudo/go`, "too old"},
	} {
		t.Run(name, func(t *testing.T) {
			enterTinySource(t)
			shell(t, "make build STATIC=1 VERSION=1; ln -s $(type -P rm) sudo; "+c.before)
			shell(t, `! PATH="$PWD/sudo" make build VERSION=2`, c.want)
			shell(t, sudoInstall, "/prefix/bin/mqedge: static1")
		})
	}
}

func TestACrossBuildInstallsTheStaticProgramButNotOverOneThatRuns(t *testing.T) {
	enterTinySource(t)
	shell(t, `make -j build install PREFIX="$PWD/prefix"; make build GOOS=darwin`)
	shell(t, "! "+sudoInstall, "does not run on this host")
	shell(t, "prefix/bin/mqedge", "libcrypto")
	shell(t, sudoInstall+" DESTDIR=stage PREFIX=/usr; cmp mqedge stage/usr/bin/mqedge", "the static build", "without manual pages")
}
