package configs

// To find the line that causes a YAML indentation error, [syntaxSearch.misindentedStart] needs the file's usual step. A step is the number
// of spaces by which a block (a section or a list) is indented below its key.

// defaultStep is assumed unless another step is more frequent.
const defaultStep = 2

// maxStep is the largest step that is counted.
const maxStep = 8

// stepCounts says how many lists and how many sections of a file are indented by each step.
type stepCounts struct{ lists, sections [maxStep + 1]int }

func countSteps(starts map[int]blockStart) *stepCounts {
	counts := new(stepCounts)
	// A wrongly indented key also changes the step of the section below it. The default starts with one vote, so that this one section
	// cannot outvote it in a short file.
	counts.sections[defaultStep] = 1
	for _, start := range starts {
		counts.add(start, 1)
	}
	return counts
}

// forKindOf returns the counts for lists if start begins a list, or else the counts for sections.
func (c *stepCounts) forKindOf(start blockStart) *[maxStep + 1]int {
	if start.isItem {
		return &c.lists
	}
	return &c.sections
}

// add counts a block n times. It ignores a negative step, which is no block: the key has no value, and the next line belongs to an
// outer section.
func (c *stepCounts) add(start blockStart, n int) {
	if start.step >= 0 && start.step <= maxStep {
		c.forKindOf(start)[start.step] += n
	}
}

// usualStep returns the most frequent step among the other blocks of the same kind.
func (c *stepCounts) usualStep(start blockStart) int {
	others := *c
	others.add(start, -1) // Otherwise the only list of a file would define the usual step, even with a wrong indentation.
	counts, usual := others.forKindOf(start), defaultStep
	for step, count := range counts {
		if count > counts[usual] {
			usual = step
		}
	}
	return usual
}
