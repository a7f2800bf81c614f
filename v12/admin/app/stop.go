package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gostore/chapter12/health/status"
)

// stopCommand returns the command that says whether a reboot is safe.
func (a *admin) stopCommand() *cobra.Command {
	cmd := newCommand("ok-to-stop NAME",
		"May this data service (HOST:PORT) or domain be rebooted now? Exit with 1 if not", oneArg, a.runOKToStop)
	cmd.Args = cobra.MatchAll(cmd.Args, checkStopName)
	return cmd
}

// checkStopName refuses a URL, because the answer would be no even if the service may be stopped.
func checkStopName(_ *cobra.Command, args []string) error {
	if strings.Contains(args[0], "/") {
		return errors.New("write HOST:PORT or a domain, without http:// or a path")
	}
	return nil
}

// runOKToStop prints the answer, and returns errNo if it is no.
func (a *admin) runOKToStop(cmd *cobra.Command, args []string) error {
	answer := a.answerStop(cmd.Context(), args[0])
	ok := len(answer.Reasons) == 0

	result := map[string]any{
		"ok":      ok,
		"reasons": append([]string{}, answer.Reasons...), // not null in JSON
		"notes":   append([]string{}, answer.Notes...),
	}
	if err := a.print(result, describeAnswer(answer)...); err != nil {
		return err
	}
	if !ok {
		return errNo
	}
	return nil
}

// describeAnswer returns a no with its reasons, or a yes with its notes.
func describeAnswer(answer status.StopAnswer) []string {
	if len(answer.Reasons) > 0 {
		return []string{"no", "  - " + strings.Join(answer.Reasons, "\n  - ")}
	}
	return append([]string{"yes; ask again before you stop another one"}, answer.Notes...)
}

// answerStop says whether name may be stopped. After any error, the answer is no.
func (a *admin) answerStop(ctx context.Context, name string) status.StopAnswer {
	if a.single != nil {
		return status.StopAnswer{Reasons: []string{noPartialStop}}
	}

	// While the index is missing, maintenance may not answer. Elasticsearch can tell us why.
	if a.knowsMetadata() {
		if err := a.checkMetadata(ctx); err != nil {
			return status.StopAnswer{Reasons: []string{err.Error()}}
		}
	}

	answer, err := a.askToStop(ctx, name)
	if err != nil {
		return status.StopAnswer{Reasons: []string{"no answer from maintenance: " + err.Error()}}
	}
	return answer
}

// askToStop asks maintenance, and prints its progress. It waits as long as maintenance keeps
// sending lines.
func (a *admin) askToStop(ctx context.Context, name string) (status.StopAnswer, error) {
	if err := a.env.Err(); err != nil {
		return status.StopAnswer{}, err
	}
	address, err := a.findMaintenance(ctx)
	if err != nil {
		return status.StopAnswer{}, err
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(timeout, func() { cancel(fmt.Errorf("silent for %v", timeout)) })
	defer watchdog.Stop()

	body, err := a.askMaintenance(ctx, http.MethodPost, address, "/ok-to-stop?name="+url.QueryEscape(name))
	if err != nil {
		return status.StopAnswer{}, err
	}
	defer body.Close() // only read

	lines := json.NewDecoder(body)
	shown := ""
	for {
		var line status.StopLine
		if err := lines.Decode(&line); err != nil {
			return status.StopAnswer{}, fmt.Errorf("the response broke off: %w", err)
		}
		if line.Answer != nil {
			return *line.Answer, nil
		}

		watchdog.Reset(timeout)
		if line.Progress != shown {
			_, _ = fmt.Fprintln(a.stderr, line.Progress) // the answer does not depend on it
			shown = line.Progress
		}
	}
}
