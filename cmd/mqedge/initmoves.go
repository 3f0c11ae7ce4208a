package main

func (r *initReport) adviseLiveMoves() {
	lines := []string{"Live moves affect wills and presence tracking: read the comments on them in " + initFile + "."}
	if !r.graceTested {
		lines = append(lines, `If the nodes run EMQX 6, change grace: "off" to grace: 1s there.`)
	}
	r.advise(lines...)
}
