// Package cgroup reads the memory and CPU limits that Linux control groups (version 1 or 2) impose on this process, for example in a
// container or a systemd service. Package limits and `mqedge doctor` use it. It changes no limit.
package cgroup

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Memory is a control group whose memory may be limited. At the limit the kernel
// kills a process of the group.
type Memory struct {
	Limit, Usage, Stat string // File paths.
	keys               statKeys
}

// statKeys are the names of values in Stat.
type statKeys struct {
	cache, mapped    string // The whole page cache, and the part that processes have mapped.
	active, inactive string // The two lists from which the kernel drops pages. Neither has tmpfs, shared memory or locked pages.
	sockets          string
}

// Groups returns the control group of this process and its parents, or nothing on
// systems without control groups. Root is "/", or where the files of a host are
// mounted in a container.
func Groups(root string) []Memory {
	var out []Memory
	for _, g := range groups(root, "memory") {
		m := newMemory(g.dir, g.v1)
		if _, err := os.Stat(m.Limit); err == nil {
			out = append(out, m)
		}
	}
	return out
}

func newMemory(dir string, v1 bool) Memory {
	if v1 {
		return Memory{
			Limit: filepath.Join(dir, "memory.limit_in_bytes"), Usage: filepath.Join(dir, "memory.usage_in_bytes"),
			Stat: filepath.Join(dir, "memory.stat"),
			keys: statKeys{cache: "total_cache", mapped: "total_mapped_file", active: "total_active_file", inactive: "total_inactive_file"},
		}
	}
	return Memory{
		Limit: filepath.Join(dir, "memory.max"), Usage: filepath.Join(dir, "memory.current"),
		Stat: filepath.Join(dir, "memory.stat"),
		keys: statKeys{cache: "file", mapped: "file_mapped", active: "active_file", inactive: "inactive_file", sockets: "sock"},
	}
}

// Read returns the limit of the group and what counts against it, in bytes, or
// false if there is no limit. Page cache that the kernel can drop without harm does
// not count. Mapped pages, such as the program's code, do count, because the process
// would stall while the kernel reads them from disk again.
func (m Memory) Read() (limit, used uint64, ok bool) {
	limit, ok = readBytes(m.Limit)
	if !ok {
		return 0, 0, false
	}
	used, ok = readBytes(m.Usage)
	if !ok {
		return 0, 0, false
	}
	stat, err := os.ReadFile(m.Stat)
	if err == nil {
		used -= min(m.keys.freeCache(string(stat)), used)
	}
	return limit, used, true
}

// freeCache returns how much page cache the kernel can drop without harm. That includes active pages, which have merely been read twice.
func (k statKeys) freeCache(stat string) uint64 {
	droppable := statBytes(stat, k.active) + statBytes(stat, k.inactive)
	cache := statBytes(stat, k.cache)
	unmapped := cache - min(statBytes(stat, k.mapped), cache)
	return min(droppable, unmapped)
}

// Sockets returns how much of what the group uses is in the buffers of sockets. Version 1 does not count them against its limit.
func (m Memory) Sockets() uint64 {
	if m.keys.sockets == "" {
		return 0
	}
	stat, _ := os.ReadFile(m.Stat)
	return statBytes(string(stat), m.keys.sockets)
}

// Processors returns how many processors the quotas of its control groups allow
// this process, 0.5 for half of one, and the file with the smallest quota. It
// reports false if there is no quota.
func Processors(root string) (n float64, file string, ok bool) {
	for _, g := range groups(root, "cpu") {
		name := filepath.Join(g.dir, "cpu.max")
		text, err := os.ReadFile(name)
		if g.v1 {
			name = filepath.Join(g.dir, "cpu.cfs_quota_us")
			quota, quotaErr := os.ReadFile(name)
			period, periodErr := os.ReadFile(filepath.Join(g.dir, "cpu.cfs_period_us"))
			text, err = []byte(string(quota)+" "+string(period)), errors.Join(quotaErr, periodErr)
		}
		if err != nil {
			continue
		}
		if share, limited := parseQuota(string(text)); limited && (!ok || share < n) {
			n, file, ok = share, name, true
		}
	}
	return n, file, ok
}

// parseQuota reads a quota and its period, both in microseconds. Version 2 says
// "max" for no quota, and version 1 "-1".
func parseQuota(text string) (n float64, ok bool) {
	fields := strings.Fields(text)
	if len(fields) != 2 {
		return 0, false
	}
	quota, err := strconv.ParseUint(fields[0], 10, 64)
	period, err2 := strconv.ParseUint(fields[1], 10, 64)
	if err != nil || err2 != nil || quota == 0 || period == 0 {
		return 0, false
	}
	return float64(quota) / float64(period), true
}

// group is a directory of a hierarchy.
type group struct {
	dir string
	v1  bool
}

// groups returns the group of this process and its parents in the hierarchies that
// have the controller or may have it.
func groups(root, controller string) []group {
	paths, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return nil // not Linux
	}
	mounts, err := os.ReadFile(filepath.Join(root, "proc/self/mountinfo"))
	if err != nil {
		return nil
	}
	var out []group
	v2, v1 := parsePaths(string(paths), controller)
	for _, m := range parseMounts(string(mounts), controller) {
		p := v2
		if m.v1 {
			p = v1
		}
		for _, dir := range m.levels(p) {
			out = append(out, group{dir: filepath.Join(root, dir), v1: m.v1})
		}
	}
	return out
}

func readBytes(file string) (n uint64, ok bool) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, false
	}
	return parseBytes(string(text))
}

// parseBytes reads a number of bytes. It reports false for one that means no limit.
func parseBytes(text string) (n uint64, ok bool) {
	const unlimited = 1 << 60 // in version 1 it is the largest multiple of the page size in 63 bits
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 64)
	return n, err == nil && n < unlimited // version 2 says "max"
}

// statBytes finds a value in the text of memory.stat. It is 0 if the key is missing.
func statBytes(text, key string) uint64 {
	for line := range strings.Lines(text) {
		if name, value, _ := strings.Cut(line, " "); name == key {
			n, _ := parseBytes(value)
			return n
		}
	}
	return 0
}

// parsePaths reads /proc/self/cgroup. It returns the path of the process in the
// hierarchy of version 2, and in that of version 1 with the controller, or "".
func parsePaths(text, controller string) (v2, v1 string) {
	for line := range strings.Lines(text) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3)
		switch {
		case len(fields) < 3:
		case fields[0] == "0" && fields[1] == "":
			v2 = fields[2]
		case hasWord(fields[1], controller):
			v1 = fields[2]
		}
	}
	return v2, v1
}

// mount is a mounted part of a hierarchy.
type mount struct {
	root, point string
	v1          bool
}

// parseMounts returns the cgroup mounts in /proc/self/mountinfo that may have the controller (proc(5)).
func parseMounts(text, controller string) []mount {
	var out []mount
	for line := range strings.Lines(text) {
		before, after, found := strings.Cut(strings.TrimSuffix(line, "\n"), " - ")
		left, right := strings.Fields(before), strings.Fields(after)
		if !found || len(left) < 5 || len(right) < 3 {
			continue
		}
		m := mount{root: unescapeOctal(left[3]), point: unescapeOctal(left[4]), v1: right[0] == "cgroup"}
		if right[0] == "cgroup2" || m.v1 && hasWord(right[2], controller) {
			out = append(out, m)
		}
	}
	return out
}

// levels returns the directories of the group at p and of its parents, as far as the
// mount shows them.
func (m mount) levels(p string) []string {
	if p == "" {
		return nil
	}
	// In a container, the mount may begin at the container's own group. p may then be relative to the host's root or to that group.
	inside := path.Clean("/" + p)
	if root := path.Clean("/" + m.root); root != "/" {
		rest, ok := strings.CutPrefix(inside, root)
		if !ok || rest != "" && rest[0] != '/' {
			rest = ""
		}
		inside = path.Clean("/" + rest)
	}
	var out []string
	for {
		out = append(out, path.Join(m.point, inside))
		if inside == "/" {
			return out
		}
		inside = path.Dir(inside)
	}
}

func hasWord(list, word string) bool { return slices.Contains(strings.Split(list, ","), word) }

// unescapeOctal decodes blanks and backslashes of mountinfo.
func unescapeOctal(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+4 <= len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(n))
				i += 3
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
