package cluster

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/service"
)

func simulated(t *testing.T, main func(context.Context, service.System) int) (*Simulation, *Process) {
	s := NewSimulation(Mains{"program": main})
	t.Cleanup(s.Outside.Close)
	return s, &Process{program: "program", runner: s, Env: []string{"A=old", "A=new"}}
}

func TestCallGetsWhatAProcessGets(t *testing.T) {
	_, p := simulated(t, func(_ context.Context, sys service.System) int {
		input, _ := io.ReadAll(sys.Stdin)
		_, _ = fmt.Fprint(sys.Stdout, sys.Args, sys.Getenv("A"))
		_, _ = fmt.Fprintf(sys.Stderr, " %s", input)
		return 3
	})

	cmd := p.Cmd(t.Context(), "-flag")
	cmd.Stdin = strings.NewReader("input")
	out, err := cmd.CombinedOutput()
	require.Equal(t, "[program -flag]new input", string(out))
	require.EqualError(t, err, "exit status 3")
	require.Equal(t, 3, ExitCode(err))

	p.UsePrograms("other")
	require.EqualError(t, p.Cmd(t.Context()).Run(), "other/program cannot be simulated")
}

// sayGoodbye connects to the address in its argument. When it must stop, it says so there and in its log.
func sayGoodbye(ctx context.Context, sys service.System) int {
	conn, err := sys.Network.DialTCP(ctx, sys.Args[1])
	if err != nil {
		return 1
	}

	<-ctx.Done()
	_, _ = io.WriteString(conn, "goodbye")
	_, _ = io.WriteString(sys.Stderr, "goodbye")
	return 0
}

func TestKilledCallSaysNothing(t *testing.T) {
	for _, c := range []struct {
		end  func(*Cmd)
		said string
		code int
	}{
		{(*Cmd).Terminate, "goodbye", 0},
		{(*Cmd).Kill, "", -1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, p := simulated(t, sayGoodbye)
			listener, err := s.Outside.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)

			var log strings.Builder
			cmd := p.Cmd(t.Context(), listener.Addr().String())
			cmd.Stderr = &log
			require.NoError(t, cmd.Start())
			conn, err := listener.Accept()
			require.NoError(t, err)

			time.Sleep(time.Second)
			c.end(cmd)
			require.Equal(t, c.code, ExitCode(cmd.Wait()))

			said, err := io.ReadAll(conn)
			require.NoError(t, err)
			require.Equal(t, c.said, string(said))
			require.Equal(t, c.said, log.String())
		})
	}
}

// TestFrozenCallIsSilent checks that a frozen program gets nothing out, until it is thawed or asked to stop.
func TestFrozenCallIsSilent(t *testing.T) {
	speak := func(ctx context.Context, sys service.System) int {
		conn, err := sys.Network.DialTCP(ctx, sys.Args[1])
		if err != nil {
			return 1
		}

		time.Sleep(time.Second)
		_, _ = io.WriteString(conn, "hello")
		<-ctx.Done()
		return 0
	}
	thaw := func(cmd *Cmd) { _ = cmd.run.thaw() } // if it fails, so does the read

	for _, end := range []func(*Cmd){thaw, (*Cmd).Terminate} {
		synctest.Test(t, func(t *testing.T) {
			s, p := simulated(t, speak)
			listener, err := s.Outside.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)

			cmd := p.Cmd(t.Context(), listener.Addr().String())
			require.NoError(t, cmd.Start())
			conn, err := listener.Accept()
			require.NoError(t, err)

			frozen := time.Now()
			require.NoError(t, cmd.run.freeze())
			time.AfterFunc(time.Minute, func() { end(cmd) })

			require.NoError(t, conn.SetReadDeadline(frozen.Add(time.Hour)))
			_, err = conn.Read(make([]byte, 1))
			require.NoError(t, err)
			require.Equal(t, time.Minute, time.Since(frozen))

			cmd.Terminate()
			require.NoError(t, cmd.Wait())
			require.ErrorIs(t, cmd.run.thaw(), os.ErrProcessDone, "tests notice a crash by this error")
		})
	}
}
