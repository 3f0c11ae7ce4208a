// Package filecache parses the configuration and the large files that it names (lists, CRLs and CAs) without exceeding the memory limit of
// the process.
//
// Three rules hold for all these files:
//
//   - The same content is parsed only once, however many settings name the file and however often the configuration is reloaded.
//   - A parser reserves its memory before it starts. If that memory is not free, the change is postponed, and the component that uses the
//     file keeps the previous content.
//   - New clients may not use the memory that the next change will probably need. So a proxy that is full of clients can still load a new
//     CRL, for example.
package filecache

import (
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/mqedge/mqedge/internal/watch"
)

// smallChange is how many bytes a reload or a changed file may use without a reservation. It lets an operator correct a small configuration
// even when the memory is used up.
const smallChange = 1 << 20

// Memory is the memory budget of the process, which parsing shares with the clients' connections.
type Memory interface {
	// Reserve charges n bytes that are about to be allocated, or returns why they do not fit.
	Reserve(n int64) error
	// KeepFree withholds memory from new clients: the bytes needed to parse the configuration, and the bytes needed to parse the largest
	// file that it names. file is 0 if it names no file.
	KeepFree(configuration, file int64)
}

// Cache has the latest result of parsing each file. Its methods may be called concurrently. A nil cache parses every time, without a limit.
type Cache struct {
	memory Memory // nil: no limit

	mu                sync.Mutex // Also held during parsing, so that only one file at a time needs memory.
	entries           map[Key]*entry
	configurationCost int64   // The bytes that parsing the configuration needs.
	reload            *reload // nil between reloads
}

// Key is a file and the way in which it is parsed.
type Key struct{ File, Format string }

// Parser says how a file becomes a T.
type Parser[T any] struct {
	// Open opens a regular file, and refuses one that is too large.
	Open func(name string) (*os.File, error)
	// Depends identifies other inputs of Parse, such as the CAs that a CRL is checked against. The file is parsed again when it changes.
	Depends string
	// Parse calls [Source.Reserve] before it allocates much. Its result is shared, so nobody may modify it.
	Parse func(*Source) (T, error)
}

// entry is the cache's state for one [Key].
type entry struct {
	parsed  *result // nil until the file has been parsed
	cost    int64   // The bytes that parsing the latest content needs, even if that was postponed.
	inForce bool    // The configuration in force names the file.
}

// result is what Parser.Parse has returned for one version of a file.
type result struct {
	version Version
	depends string
	cost    int64
	value   any
	err     error
}

// reload is the state of a call of [Cache.Reload].
type reload struct {
	files     map[Key]fileCheck // The files that the new configuration names.
	reserved  int64             // The sum of this reload's reservations, in bytes.
	postponed bool              // A reservation has failed.
}

// fileCheck is the outcome of loading a file during a reload. Thousands of routes may name the same file, so later loads reuse the outcome
// instead of hashing the file again.
type fileCheck struct {
	info    os.FileInfo
	depends string
	err     error
}

// New returns an empty cache. If memory is nil, nothing is postponed.
func New(memory Memory) *Cache { return &Cache{memory: memory, entries: map[Key]*entry{}} }

// Load parses a file, or returns the cached result if the content is unchanged. With an error that wraps [watch.ErrPostponed], it returns
// the value for the previous content, if there is one.
func Load[T any](c *Cache, key Key, p Parser[T]) (T, error) {
	if c == nil {
		c = New(nil)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.keepFree()
	var value T
	f, err := p.Open(key.File)
	if err != nil {
		return value, err
	}
	defer f.Close()
	e := c.entries[key]
	if e == nil {
		e = &entry{}
		c.entries[key] = e
	}
	info, err := f.Stat()
	if err != nil {
		return value, unreadable(f, err)
	}
	var check fileCheck
	if c.reload != nil {
		check = c.reload.files[key]
	}
	if !watch.Unchanged(check.info, info) || check.depends != p.Depends {
		check = fileCheck{info, p.Depends, c.refresh(e, f, info.Size(), p.Depends, func(s *Source) (any, error) { return p.Parse(s) })}
	}
	if c.reload != nil {
		c.reload.files[key] = check
	}
	err = check.err
	if e.parsed != nil && (err == nil || errors.Is(err, watch.ErrPostponed)) {
		value, _ = e.parsed.value.(T)
	}
	if err != nil {
		return value, err
	}
	return value, e.parsed.err
}

// refresh parses f into e.parsed, unless that is up to date. It fails if f cannot be read or memory is short. An error in the content is
// not returned, but cached in e.parsed.
func (c *Cache) refresh(e *entry, f *os.File, size int64, depends string, parse func(*Source) (any, error)) (err error) {
	s := &Source{file: f, cache: c}
	if s.Version, err = versionOf(f, size); err != nil {
		return err
	}
	if e.parsed == nil || e.parsed.depends != depends || e.parsed.version != s.Version {
		value, err := parse(s)
		if e.cost = s.reserved; s.err != nil {
			return s.err
		}
		if after, _ := versionOf(f, s.Size); after != s.Version {
			return unreadable(f, errors.New("it was rewritten while it was read: try again"))
		}
		e.parsed = &result{version: s.Version, depends: depends, cost: s.reserved, value: value, err: err}
	}
	e.cost = e.parsed.cost
	return nil
}

// Reload calls apply, which checks a configuration and reports whether it has put it in force. Then Reload evicts the files that the
// configuration in force does not name. It reports whether a reservation has failed meanwhile. Calls must not overlap.
func (c *Cache) Reload(apply func() (inForce bool)) (postponed bool) {
	r := &reload{files: map[Key]fileCheck{}}
	c.mu.Lock()
	c.reload = r
	c.mu.Unlock()
	applied := apply()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.reload = nil
	for key, e := range c.entries {
		_, named := r.files[key]
		if applied {
			e.inForce = named
		}
		switch {
		case e.inForce:
		case named && r.postponed:
			e.parsed = nil // The entry's cost stays, so that memory is kept free for the retry.
		default:
			delete(c.entries, key)
		}
	}
	c.keepFree()
	return r.postponed
}

// ReserveConfiguration is [Source.Reserve] for the configuration file. That file is never cached, because some of its values come from
// other files.
func (c *Cache) ReserveConfiguration(n int64) error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.configurationCost = n
	return c.reserve(n)
}

// ReserveComponents charges the memory for the listeners, upstreams and endpoints that a reload adds. If that fails, the memory is withheld
// from new clients, so that a retry can succeed. After a success nothing is withheld, because later reloads will not need it again.
func (c *Cache) ReserveComponents(n int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.reserve(n)
	if err != nil {
		c.configurationCost += n
	}
	return err
}

// reserve charges n bytes to the memory budget, unless the change is small. The error wraps [watch.ErrPostponed]. c.mu is held.
func (c *Cache) reserve(n int64) error {
	total := n
	if c.reload != nil {
		c.reload.reserved += n
		total = c.reload.reserved
	}
	if c.memory == nil || total <= smallChange {
		return nil
	}
	err := c.memory.Reserve(n)
	if err == nil {
		return nil
	}
	if c.reload != nil {
		c.reload.postponed = true
	}
	return fmt.Errorf("%w: %w", watch.ErrPostponed, err)
}

func (c *Cache) keepFree() {
	if c.memory == nil || c.reload != nil { // Reload calls keepFree once at its end.
		return
	}
	var largest int64
	for _, e := range c.entries {
		largest = max(largest, e.cost, 1) // 0 would mean that there is no file.
	}
	c.memory.KeepFree(c.configurationCost, largest)
}
