package testneed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Program returns the path of a program, which may also be installed under otherNames. If the program is missing or its version is
// unsuitable, Program skips or fails the test, as [Feature] does.
func Program(t testing.TB, name string, otherNames ...string) (path string) {
	t.Helper()
	Feature(t, name, func() (err error) {
		path, err = find(append([]string{name}, otherNames...))
		if err != nil {
			return err
		}
		return checkVersion(name, path)
	})
	return path
}

// NginxStreamModule returns the file of nginx's stream module, or "" if there is none, as when the module is built in.
func NginxStreamModule() string {
	for _, path := range []string{"/usr/lib/nginx/modules/ngx_stream_module.so", "/usr/share/nginx/modules/ngx_stream_module.so"} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

func find(names []string) (string, error) {
	for _, name := range names {
		for _, file := range []string{name, filepath.Join("/usr/sbin", name)} { // Not every PATH has /usr/sbin.
			if path, err := exec.LookPath(file); err == nil {
				return path, nil
			}
		}
	}
	return "", errors.New("not installed, see `make tools`")
}

// checkVersion returns an error for the common variants of a program that the tests cannot use.
func checkVersion(name, path string) error {
	switch name {
	case "openssl": // macOS has LibreSSL under this name. Like OpenSSL 1, it lacks options such as req -CA.
		version := outputOf(path, "version")
		isRecent := strings.HasPrefix(version, "OpenSSL ") && !strings.HasPrefix(version, "OpenSSL 1.")
		if !isRecent {
			return fmt.Errorf("the tests need OpenSSL 3 or later, and this is %s", version)
		}
	case "nginx":
		options := strings.Fields(outputOf(path, "-V"))
		hasStream := slices.Contains(options, "--with-stream") || NginxStreamModule() != ""
		if !hasStream {
			return errors.New("its stream module is not installed, see `make tools`")
		}
	case "curl":
		features := strings.Fields(outputOf(path, "--version"))
		if !slices.Contains(features, "HTTP2") {
			return errors.New("it was built without HTTP/2")
		}
	}
	return nil
}

// outputOf returns what a program prints. It ignores a failure, because the output then lacks what the caller looks for.
func outputOf(path string, args ...string) string {
	out, _ := exec.Command(path, args...).CombinedOutput()
	return strings.TrimSpace(string(out))
}
