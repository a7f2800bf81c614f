package wires

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// threadNamespace is the network namespace of the thread that opens it.
const threadNamespace = "/proc/thread-self/ns/net"

func newNamespace() (namespace *os.File, err error) {
	err = andReturn(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("create a namespace: %w", err)
		}

		namespace, err = os.Open(threadNamespace)
		return err
	})
	return namespace, err
}

func inNamespace(namespace *os.File, do func() error) error {
	return andReturn(func() error {
		if err := enter(namespace); err != nil {
			return err
		}
		return do()
	})
}

// andReturn calls leave, which may move its thread to another namespace, and then moves it back.
func andReturn(leave func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	home, err := os.Open(threadNamespace)
	if err != nil {
		return err
	}
	defer home.Close() // nothing was written

	// Without the right to come back, the thread must not leave.
	if err := enter(home); err != nil {
		return err
	}

	leaveErr := leave()
	if err := enter(home); err != nil {
		runtime.LockOSThread() // once more, so that no other goroutine gets this thread
		return errors.Join(leaveErr, err)
	}
	return leaveErr
}

func enter(namespace *os.File) error {
	if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter a namespace: %w", err)
	}
	return nil
}
