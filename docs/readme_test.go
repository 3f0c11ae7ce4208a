package docs_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestTheChineseREADMEHasTheCommandsAndTheConfigurationOfTheEnglishOne(t *testing.T) {
	for _, language := range []string{"console", "yaml"} {
		english, chinese := codeWithoutComments(t, "../README.md", language), codeWithoutComments(t, "../README.zh-CN.md", language)
		if english == "" {
			t.Errorf("README.md has no %s block", language)
		}
		if chinese != english {
			t.Errorf("the %s blocks differ\nREADME.md:\n%s\nREADME.zh-CN.md:\n%s", language, english, chinese)
		}
	}
}

// codeWithoutComments joins a page's blocks of one language. It omits the comments at the ends of lines, because those are translated.
func codeWithoutComments(t *testing.T, page, language string) string {
	t.Helper()
	var code strings.Builder
	for _, b := range blocks(read(t, page), language) {
		code.WriteString(b.text)
	}
	return regexp.MustCompile(` +# .*`).ReplaceAllString(code.String(), "")
}

// The README's node expects the PROXY protocol, so it refuses clients that connect directly.
func TestTheClientsOfTheHookGuideConnectToTheEdgeOfTheREADME(t *testing.T) {
	bind := regexp.MustCompile(`--bind (\d+) --hooks`).FindStringSubmatch(read(t, "../README.md"))
	if bind == nil {
		t.Fatal("the README has no example with --bind and --hooks")
	}
	want := "-p " + bind[1] + " --cafile cert.pem"
	for _, c := range commands(t, "guides/hooks.md") {
		if strings.HasPrefix(c.text, "mosquitto_") && !strings.Contains(c.text, want) {
			t.Errorf("%s:%d: %s lacks %s", c.page, c.line, c.text, want)
		}
	}
}
