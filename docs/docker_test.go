package docs_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestEveryCommandThatStartsEMQXRaisesItsLimitOfOpenFiles(t *testing.T) {
	startsEMQX := regexp.MustCompile(`docker run .*emqx/emqx`)
	found := 0
	for _, file := range append(pages(t), glob(t, "../configs/examples/*.yaml")...) {
		joined := strings.ReplaceAll(read(t, file), "\\\n", "")
		for _, command := range startsEMQX.FindAllString(joined, -1) {
			found++
			if !strings.Contains(command, " --ulimit nofile=524288 ") {
				t.Errorf("%s: this command lacks --ulimit nofile=524288: %s", file, command)
			}
		}
	}
	if found == 0 {
		t.Error("found no command that starts EMQX")
	}
}
