package storedir

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
)

// Listen creates a socket in a locked directory. The caller must close it before the directory.
func (d *Dir) Listen(name string) (net.Listener, error) {
	if err := os.RemoveAll(d.socket(name)); err != nil { // a crash leaves it behind
		return nil, err
	}
	return net.Listen("unix", d.socket(name))
}

// Dial connects to a socket.
func (d *Dir) Dial(ctx context.Context, name string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "unix", d.socket(name))
}

// socket returns the path of a socket. That may have only about 100 bytes, so on Linux it leads
// through the open directory.
func (d *Dir) socket(name string) string {
	if runtime.GOOS == "linux" {
		return fmt.Sprintf("/proc/self/fd/%d/run/%s", d.file.Fd(), name)
	}
	return filepath.Join(d.Path, "run", name)
}
