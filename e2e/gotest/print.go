package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// maxSilence is the longest time without output. After it, a line says what is still running.
const maxSilence = 20 * time.Second

// event is a line of go test -json: see go doc test2json.
type event struct {
	Action, Package, Test, Output string
}

// testRun is the run of one package's tests.
type testRun struct {
	output map[string][]string // By unfinished test. The package's own lines are under "".
	passed int
}

// printer holds back the output of tests until it knows whether they fail.
type printer struct {
	out     io.Writer
	running map[string]*testRun // By package.
	silence *time.Ticker
	results *summary
}

// printEvents prints the output of go test -json until it ends, and returns the results.
func printEvents(out io.Writer, in io.Reader) *summary {
	events := make(chan event)
	go decode(in, events)
	p := printer{out: out, running: make(map[string]*testRun), silence: time.NewTicker(maxSilence), results: newSummary()}
	defer p.silence.Stop()
	for {
		select {
		case e, ok := <-events:
			if !ok {
				return p.results
			}
			p.handle(e)
		case <-p.silence.C:
			p.printProgress()
		}
	}
}

func decode(in io.Reader, events chan<- event) {
	defer close(events)
	for lines := bufio.NewReader(in); ; {
		line, err := lines.ReadString('\n')
		var e event
		if json.Unmarshal([]byte(line), &e) != nil {
			e = event{Output: line}
		}
		events <- e
		if err != nil {
			return
		}
	}
}

func (p *printer) handle(e event) {
	run := p.running[e.Package]
	switch {
	case e.Action == "start":
		p.running[e.Package] = &testRun{output: make(map[string][]string)}
	case run == nil: // It is from the compiler or from go test itself.
		p.print(e.Output)
	case e.Action == "output":
		if !strings.HasPrefix(e.Output, "=== ") && e.Output != "PASS\n" { // Only go test -v prints these.
			run.output[e.Test] = append(run.output[e.Test], e.Output)
		}
	case e.Action != "pass" && e.Action != "skip" && e.Action != "fail":
	case e.Test == "":
		p.results.add(e, nil)
		p.endPackage(run, e.Action == "fail")
		delete(p.running, e.Package)
	default:
		p.results.add(e, run.output[e.Test])
		switch e.Action {
		case "pass":
			run.passed++
		case "fail":
			p.print(run.output[e.Test]...)
		}
		delete(run.output, e.Test)
	}
}

// endPackage prints a package's summary. After a crash or a timeout, the explanation is in the output of a test that has not ended.
func (p *printer) endPackage(run *testRun, failed bool) {
	for _, test := range slices.Sorted(maps.Keys(run.output)) {
		if failed && test != "" {
			p.print(run.output[test]...)
		}
	}
	p.print(run.output[""]...)
}

func (p *printer) printProgress() {
	if len(p.running) == 0 {
		p.print("...\tcompiling\n")
	}
	for _, name := range slices.Sorted(maps.Keys(p.running)) {
		p.print(fmt.Sprintf("...\t%s\tis running, %d passed so far\n", name, p.running[name].passed))
	}
}

func (p *printer) print(lines ...string) {
	fmt.Fprint(p.out, strings.Join(lines, ""))
	p.silence.Reset(maxSilence)
}
