package haproxy

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/textfile"
)

// maxSize limits each configuration file, address list and map, and the values of all variables together.
const maxSize = 16 << 20

// line is a keyword with its arguments.
type line struct {
	words []string
	at    convert.Place
	unset []string // The environment variables in the line that are not set.

	insideIf     bool      // It is between .if and .endif.
	risks        []string  // See [line.addRisk].
	keywordNotes []keyword // The rows of the [keywordTable] that have a note for this line.
}

// section is the line that begins a section, and the lines up to the next.
type section struct {
	kind, name string
	head       *line
	lines      []*line
	comments   []string
	defaults   *section // The section from which it inherits, or nil.

	linesInsideIf []*line // Lines between .if and .endif, which are not imported.
	skipped       bool    // There is a note that it is not imported.

	samples         map[string]bool   // See [section.evaluates].
	chosenBackends  map[*section]bool // The backends that a frontend's imported routes choose, before access rules apply.
	refusedComputed []*line           // The use_backend lines with a computed name whose clients a frontend's imported routes refuse.
}

func sectionKinds() []string {
	return []string{
		"global", "defaults", "frontend", "backend", "listen", "resolvers", "peers", "userlist", "mailers", "program", "cache",
		"ring", "log-forward", "http-errors", "fcgi-app", "crt-store", "traces", "log-profile", "acme",
	}
}

// read returns the sections of some files, and their lines that begin with a dot.
func read(files []string) (sections []*section, macros []*line, err error) {
	r := reader{env: map[string]string{}}
	for _, file := range files {
		if err := r.readFile(file); err != nil {
			return nil, nil, err
		}
	}
	return r.sections, r.macros, nil
}

type reader struct {
	file             string
	order            int               // The number of lines so far, in all files.
	env              map[string]string // The variables from setenv and presetenv.
	expandedSize     int               // The bytes that have replaced variables so far.
	sections         []*section
	current          *section // The section of the next line.
	macros           []*line
	blocks           []block  // The open conditional blocks.
	sectionUncertain bool     // A section began in a conditional block, so the next line may belong to that one instead.
	pendingComments  []string // Comments that are not yet assigned to a section.
}

// block is an .if line, and the section in which it stands.
type block struct {
	from    *line
	section *section
}

// readFile reads the next file. As in HAProxy, defaults and variables stay in force, but a section or an .if ends with its file.
func (r *reader) readFile(file string) error {
	data, err := contents(file)
	if err != nil {
		return err
	}
	r.file, r.current, r.blocks, r.pendingComments = file, nil, nil, nil
	number := 0
	for text := range strings.Lines(string(data)) {
		number++
		r.order++
		if err := r.line(strings.TrimRight(text, "\r\n"), number); err != nil {
			return fmt.Errorf("%s:%d: this is not an HAProxy configuration: %w", file, number, err)
		}
	}
	for _, b := range r.blocks {
		b.from.addRisk("there is no matching .endif, so the rest of the file is skipped: correct the file")
	}
	return nil
}

func (r *reader) line(text string, number int) error {
	words, comment, unset, err := r.split(text)
	if err != nil {
		return err
	}
	if comment != "" {
		r.pendingComments = append(r.pendingComments, comment) // It belongs to this line, or else to the next.
	}
	if len(words) == 0 {
		return nil
	}
	if strings.ContainsRune(words[0], 0) {
		return errors.New("it " + textfile.HasNUL)
	}
	for _, n := range addressWords(words) {
		var missing []string
		if words[n], missing, err = r.expand(words[n]); err != nil {
			return err
		}
		unset = append(unset, missing...)
	}
	l := &line{
		words: words, unset: unset, insideIf: len(r.blocks) > 0,
		at: convert.Place{File: r.file, Line: number, Word: words[0], Order: r.order},
	}
	s := r.current
	switch {
	case strings.HasPrefix(words[0], "."):
		r.macro(l)
		return nil
	case slices.Contains(sectionKinds(), words[0]):
		r.begin(l)
		return nil
	case s == nil:
		return fmt.Errorf("%s is not in a section such as frontend or backend", convert.Quote(words[0]))
	case l.insideIf:
		s.linesInsideIf = append(s.linesInsideIf, l)
		return nil
	case r.sectionUncertain:
		l.addRisk("which section this line belongs to depends on an .if, which the importer cannot evaluate")
	}
	s.lines, s.comments, r.pendingComments = append(s.lines, l), append(s.comments, r.pendingComments...), nil
	if s.kind == "global" && len(words) > 2 && (words[0] == "setenv" || words[0] == "presetenv") {
		if _, there := r.lookup(words[1]); !there || words[0] == "setenv" {
			r.env[words[1]] = words[2]
		}
	}
	return nil
}

// addressWords returns the indices of the words that are addresses. HAProxy expands variables in them even without quotes.
func addressWords(words []string) []int {
	var all []int
	if n := map[string]int{"bind": 1, "source": 1, "log": 1, "server": 2, "nameserver": 2}[words[0]]; n > 0 && n < len(words) {
		all = append(all, n)
	}
	for i := 2; i < len(words); i++ {
		if option := words[i-1]; (option == "source" || option == "addr") && (words[0] == "server" || words[0] == "default-server") && !slices.Contains(all, i) {
			all = append(all, i)
		}
	}
	return all
}

// expand replaces all variables in a word, and returns those that are not set.
func (r *reader) expand(word string) (expanded string, unset []string, err error) {
	var b strings.Builder
	for i := 0; i < len(word); i++ {
		if word[i] != '$' {
			b.WriteByte(word[i])
			continue
		}
		value, n, missing, err := r.variable(word[i:])
		if err != nil {
			return "", nil, err
		}
		if missing != "" {
			unset = append(unset, missing)
		}
		b.WriteString(value)
		i += n - 1
	}
	return b.String(), unset, nil
}

// macro tracks conditional blocks. Only HAProxy can evaluate their conditions.
func (r *reader) macro(l *line) {
	r.macros = append(r.macros, l)
	switch l.words[0] {
	case ".if":
		r.blocks = append(r.blocks, block{l, r.current})
	case ".elif", ".else", ".endif":
		if len(r.blocks) == 0 {
			l.addRisk("there is no matching .if: correct the file")
			return
		}
		last := len(r.blocks) - 1
		if outer := r.blocks[last].section; outer != nil && outer != r.current {
			r.current, r.sectionUncertain = outer, true
		}
		if l.words[0] == ".endif" {
			r.blocks = r.blocks[:last]
		}
	case ".diag", ".notice", ".warning", ".alert":
	default:
		l.addRisk("the importer does not know this directive, which may affect any other line")
	}
}

func (r *reader) begin(l *line) {
	s := &section{kind: l.words[0], head: l, comments: r.pendingComments}
	r.current, r.pendingComments, r.sectionUncertain = s, nil, false
	args := l.words[1:]
	if len(args) > 0 && args[0] != "from" {
		s.name, args = args[0], args[1:]
	}
	var from string
	if len(args) > 1 && args[0] == "from" {
		from, args = args[1], args[2:]
	}
	if len(args) > 0 {
		l.addRisk("%s is not expected here: correct the line", convert.Quote(strings.Join(args, " ")))
	}
	// A defaults section without "from" starts afresh. But one inside .if is skipped, so the previous defaults must stay in force.
	startsAfresh := s.kind == "defaults" && from == "" && !l.insideIf
	inherits := s.kind != "global" && !startsAfresh
	for _, before := range slices.Backward(r.sections) {
		if inherits && before.kind == "defaults" && (from == "" || before.name == from) {
			s.defaults = before
			break
		}
	}
	if from != "" && s.defaults == nil {
		l.addRisk("there is no defaults section named %s before this line, so its rules are missing", convert.Quote(from))
	}
	r.sections = append(r.sections, s)
}

func (r *reader) lookup(name string) (string, bool) {
	if value, there := r.env[name]; there {
		return value, true
	}
	return os.LookupEnv(name)
}

// split splits a line into words, with HAProxy's quotes, escapes and variables.
func (r *reader) split(text string) (words []string, comment string, unset []string, err error) {
	var word strings.Builder
	began := false
	var quote byte
	end := func() {
		if began {
			words = append(words, word.String())
		}
		word.Reset()
		began = false
	}
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\\' && quote != '\'':
			escaped, n := unescape(text[i:], quote == '"')
			word.WriteString(escaped)
			began, i = true, i+n-1
		case quote == 0 && (c == ' ' || c == '\t'):
			end()
		case quote == 0 && c == '#':
			end()
			return words, strings.TrimSpace(text[i+1:]), unset, nil
		case (c == '"' || c == '\'') && (quote == 0 || quote == c):
			began = true
			if quote == 0 {
				quote = c
			} else {
				quote = 0
			}
		case c == '$' && quote == '"':
			value, n, missing, err := r.variable(text[i:])
			if err != nil {
				return nil, "", nil, err
			}
			if r.expandedSize += len(value); r.expandedSize > maxSize { // Each setenv A "$A$A" doubles the length.
				return nil, "", nil, fmt.Errorf("its variables exceed the maximum of %d MiB", maxSize>>20)
			}
			if missing != "" {
				unset = append(unset, missing)
			}
			if strings.HasSuffix(text[i:i+n], "[*]}") { // "${NAME[*]}" expands to several words.
				fields := strings.Fields(value)
				for _, field := range fields[:max(len(fields)-1, 0)] {
					word.WriteString(field)
					began = true
					end()
				}
				value = strings.Join(fields[max(len(fields)-1, 0):], "")
			}
			word.WriteString(value)
			i += n - 1
		default:
			word.WriteByte(c)
			began = true
		}
	}
	if quote != 0 {
		return nil, "", nil, fmt.Errorf("the quote %c is not closed", quote)
	}
	end()
	return words, "", unset, nil
}

// unescape parses an escape sequence and returns its length. A backslash that escapes nothing stands for itself.
func unescape(text string, quoted bool) (string, int) {
	if len(text) < 2 {
		return `\`, 1
	}
	switch c := text[1]; c {
	case ' ', '\\', '#', '"', '\'':
		return string(c), 2
	case '$':
		if quoted {
			return "$", 2
		}
	case 'n':
		return "\n", 2
	case 'r':
		return "\r", 2
	case 't':
		return "\t", 2
	case 'x':
		var b byte
		if len(text) >= 4 {
			if _, err := fmt.Sscanf(text[2:4], "%02x", &b); err == nil {
				return string([]byte{b}), 4
			}
		}
	}
	return `\`, 1
}

// variable parses $NAME, ${NAME} or ${NAME-default}, and returns its length. missing is the name if the variable is not set.
func (r *reader) variable(text string) (value string, length int, missing string, err error) {
	name, fallback, length := "", "", 0
	if inner, ok := strings.CutPrefix(text, "${"); ok {
		inner, _, ok = strings.Cut(inner, "}")
		if !ok {
			return "", 0, "", errors.New("${ is not closed")
		}
		length = len(inner) + 3
		name, fallback, _ = strings.Cut(strings.TrimSuffix(inner, "[*]"), "-")
	} else {
		length = 1
		for length < len(text) && isName(text[length]) {
			length++
		}
		name = text[1:length]
	}
	if name == "" {
		return "$", 1, "", nil
	}
	if value, there := r.lookup(name); there {
		return value, length, "", nil
	}
	if fallback == "" {
		missing = name
	}
	return fallback, length, missing, nil
}

func isName(c byte) bool {
	return c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
}
