package httpd

import (
	"net"

	"golang.org/x/sys/unix"
)

// maxUnsent is how many bytes of a response may wait in the kernel. Linux would accept 4 MiB for
// each slow client, and count them toward the memory of our container. Bytes that are on their way
// do not count, so a distant client is not slowed down.
const maxUnsent = 256 << 10

// limitUnsent applies maxUnsent to a new connection. If that fails, the connection still works.
func limitUnsent(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}

	socket, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	_ = socket.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
	})
}
