package storedir

import (
	"fmt"
	"os"
	"syscall"
)

// becomeOwner makes root continue as the owner of a directory. Otherwise it would leave files there
// that the server cannot open.
func becomeOwner(dir *os.File) error {
	info, err := dir.Stat()
	if err != nil {
		return err
	}

	owner := info.Sys().(*syscall.Stat_t)
	if os.Geteuid() != 0 || owner.Uid == 0 {
		return nil
	}

	if err := setUser(int(owner.Uid), int(owner.Gid)); err != nil {
		return fmt.Errorf("continue as the owner of %s: %w", dir.Name(), err)
	}
	return nil
}

func setUser(user, group int) error {
	if err := syscall.Setgroups(nil); err != nil {
		return err
	}
	if err := syscall.Setgid(group); err != nil {
		return err
	}
	return syscall.Setuid(user)
}
