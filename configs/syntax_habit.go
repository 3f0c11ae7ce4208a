package configs

// commonStep is the indentation that is assumed unless the file shows another habit.
const commonStep = 2

// maxStep is the deepest indentation that counts as a habit.
const maxStep = 8

// stepCounts says how many lists and how many sections of a file are indented by each step.
type stepCounts struct{ lists, sections [maxStep + 1]int }

func countSteps(starts map[int]blockStart) *stepCounts {
	counts := new(stepCounts)
	// A wrongly indented key also changes the step of the section below it. In a short file, that one section must not set the habit.
	counts.sections[commonStep] = 1
	for _, start := range starts {
		counts.add(start, 1)
	}
	return counts
}

// like returns the counts for blocks of the same kind as this one.
func (c *stepCounts) like(start blockStart) *[maxStep + 1]int {
	if start.isItem {
		return &c.lists
	}
	return &c.sections
}

// add counts a block n times. A negative step is no habit either: it occurs after a key that has no value, and so no block.
func (c *stepCounts) add(start blockStart, n int) {
	if start.step >= 0 && start.step <= maxStep {
		c.like(start)[start.step] += n
	}
}

// usualStep returns the most frequent step of the other blocks that are like this one.
func (c *stepCounts) usualStep(start blockStart) int {
	others := *c
	others.add(start, -1) // Otherwise the only list of a file would set the habit, even with a wrong indentation.
	counts, usual := others.like(start), commonStep
	for step, count := range counts {
		if count > counts[usual] {
			usual = step
		}
	}
	return usual
}
