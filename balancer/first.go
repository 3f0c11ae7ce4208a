package balancer

// ranking is a picker that gives a query the same order of candidates every time.
type ranking interface {
	// first returns the first candidate that is available and, if bounded, not overloaded. It reserves nothing.
	first(q *query, bounded bool) *node
}

// inOrder is the picker of [First].
type inOrder []candidate

func (o inOrder) pick(q query) *node {
	for _, c := range o {
		if q.available(c.node, c.node.active.Load()) && q.take(c.node) {
			return c.node
		}
	}
	return nil
}

func (o inOrder) first(q *query, _ bool) *node {
	for _, c := range o {
		if q.available(c.node, c.node.active.Load()) {
			return c.node
		}
	}
	return nil
}
