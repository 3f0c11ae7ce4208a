package main

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// canAsk reports whether somebody sees a question and can type the answer.
func canAsk(cmd *cobra.Command) bool {
	return isTerminal(cmd.InOrStdin()) && isTerminal(cmd.OutOrStdout())
}

// confirmed asks a question, and reports whether the answer is yes.
func confirmed(ctx context.Context, cmd *cobra.Command, question string) bool {
	fmt.Fprintf(cmd.OutOrStdout(), "%s [y/N] ", question)
	typed := make(chan string, 1)
	go func() { // Ctrl-C cannot interrupt this read. It ends with the process.
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		typed <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case word := <-typed:
		return word == "y" || word == "yes"
	case <-ctx.Done():
		return false
	}
}
