package journal

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/mqedge/mqedge/edge/syslog"
	"github.com/mqedge/mqedge/internal/problem"
)

// maxLine bounds the memory of queued lines, which can contain text from clients. One line still fits all errors of a configuration.
const maxLine = 32 << 10

// Journal has a process's log, its events (recent log lines, kept in memory with repeats merged), and its history (samples of metrics).
type Journal struct {
	writer  *writer
	syslog  forwarder
	handler *dynamicHandler
	events  events
	history history

	endpoints endpoints
}

// New returns a journal that writes its log to out, as text from level info.
func New(out io.Writer) *Journal {
	j := &Journal{writer: newWriter(out), syslog: forwarder{queue: make(chan syslog.Message, maxQueued)}}
	j.handler = newDynamicHandler(func(r slog.Record, line formatter) {
		j.writer.Write(line(maxLine))
		j.syslog.add(r, line)
	})
	return j
}

// Logger returns a logger for the log and the events. Every record of level info or above is an event, whatever the log's level.
func (j *Journal) Logger() *slog.Logger {
	return slog.New(&eventHandler{next: j.handler, events: &j.events})
}

// Configure sets the level and the format (text or json) of the log.
func (j *Journal) Configure(level, format string) { j.handler.configure(level, format) }

// Forward sends the log to a syslog server as well. nil turns that off.
func (j *Journal) Forward(to *syslog.Options) { j.syslog.setServer(to) }

// Run writes the log in the background, so that a slow reader does not block logging. After ctx ends it writes the remaining
// lines, but does not wait for a reader that is stuck.
func (j *Journal) Run(ctx context.Context) {
	forwarded := inBackground(func() { j.syslog.run(ctx, j.Logger()) })
	j.writer.run(ctx)
	<-forwarded
}

// Problem returns why the log does not reach its syslog server, or nil.
func (j *Journal) Problem() error {
	if j.syslog.server.Load() == nil {
		return nil
	}
	return j.syslog.lastSend.Err(problem.LogFailing, "edge log.syslog", "log.syslog: the log cannot be sent to the syslog server")
}

// Lost returns the number of lines that were dropped, because their reader was too slow.
func (j *Journal) Lost() uint64 { return j.writer.lost.Load() + j.syslog.lost.Load() }

// AddEvent adds an event that happened n times and is not logged.
func (j *Journal) AddEvent(now time.Time, level slog.Level, text string, attrs []Attribute, n uint64) {
	j.events.add(now, level, text, attrs, n)
}

// Events returns the events after an id, or all if the id is larger than the latest.
func (j *Journal) Events(since uint64) EventList { return j.events.since(since) }

// AddSample adds a sample to the history. The next one is due after [SampleEvery].
func (j *Journal) AddSample(now time.Time, s Sample) {
	j.history.add(now, s)
	j.endpoints.add(now, s.Endpoints)
}

// History returns the samples after a sequence number, or all if the number is larger than the latest.
func (j *Journal) History(since uint64) History { return j.history.since(since) }

// Day returns the summary of the latest day.
func (j *Journal) Day() Day { return j.history.lastDay() }

// Endpoint returns the totals of an endpoint.
func (j *Journal) Endpoint(key EndpointKey) EndpointTotals { return j.endpoints.totals(key) }
