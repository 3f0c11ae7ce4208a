package intent

import "testing"

func TestWhatAnEdgeDoesAboutASharedShare(t *testing.T) {
	for name, c := range map[string]struct {
		situation shareSituation
		want      shareAction
	}{
		"the share is in use":                   {shareSituation{fileMatches: true}, shareUnchanged},
		"a reload keeps the share of the file":  {shareSituation{fileMatches: true, justLoaded: true}, shareUnchanged},
		"a reload changes the share":            {shareSituation{justLoaded: true}, shareEndAndMark},
		"the old file returns after the end":    {shareSituation{fileMatches: true, justLoaded: true, ended: true}, shareUnchanged},
		"a mark arrives after the end":          {shareSituation{fileMatches: true, ended: true, hasMark: true}, shareUnchanged},
		"the command finds another file":        {shareSituation{}, shareDefer},
		"the next file has not come yet":        {shareSituation{pending: true}, shareUnchanged},
		"the next file matches":                 {shareSituation{fileMatches: true, justLoaded: true, pending: true}, shareAdopt},
		"the next file differs too":             {shareSituation{justLoaded: true, pending: true}, shareEndHere},
		"the others abandon a pending share":    {shareSituation{pending: true, hasMark: true}, shareEndHere},
		"another edge abandons a share in use":  {shareSituation{fileMatches: true, hasMark: true}, shareDeleteMark},
		"a new edge has a matching file":        {shareSituation{fileMatches: true, joinedAfterCommand: true}, shareUnchanged},
		"a new edge has another file":           {shareSituation{joinedAfterCommand: true}, shareEndHere},
		"a new edge finds the share abandoned":  {shareSituation{fileMatches: true, hasMark: true, joinedAfterMark: true, joinedAfterCommand: true}, shareEndHere},
		"a new edge later loads a changed file": {shareSituation{justLoaded: true, joinedAfterCommand: true}, shareEndAndMark},
		"a new edge finds a new mark":           {shareSituation{fileMatches: true, hasMark: true, markIsNew: true, joinedAfterMark: true}, shareDefer},
		"an objection may still come":           {shareSituation{fileMatches: true, pending: true, hasMark: true, markIsNew: true}, shareUnchanged},
		"no objection has come":                 {shareSituation{fileMatches: true, pending: true, hasMark: true}, shareEndHere},
		"the mark is missing after the end":     {shareSituation{ended: true, hasListener: true}, shareWriteMark},
		"the mark is in place after the end":    {shareSituation{ended: true, hasListener: true, hasMark: true}, shareUnchanged},
		"a running edge has objected":           {shareSituation{ended: true, hasListener: true, objected: true}, shareUnchanged},
		"an agent finds the mark missing":       {shareSituation{ended: true}, shareUnchanged},
	} {
		if got := c.situation.action(); got != c.want {
			t.Errorf("%s: the action is %d, want %d", name, got, c.want)
		}
	}
}
