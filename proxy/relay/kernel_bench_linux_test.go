package relay

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

// ThreadTime is the CPU time of the calling thread, which other work on the host does not lengthen.
func ThreadTime() time.Duration {
	var ts unix.Timespec
	unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &ts)
	return time.Duration(ts.Nano())
}

// BenchmarkKernel measures the costs for [Machine]. It makes each call on 9,000 connections in random order, so that few of them are in
// the processor's caches. It needs 18,100 open files.
func BenchmarkKernel(b *testing.B) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	total := make(map[string]time.Duration)
	for b.Loop() {
		measureKernel(b, total)
	}
	for call, d := range total {
		b.ReportMetric(float64(d)/float64(b.N), "ns/"+call)
	}
}

func measureKernel(b *testing.B, total map[string]time.Duration) {
	const n, batch = 9000, 1000
	near, far := make([]int, n), make([]int, n)
	measure := func(call string, f func(i int)) {
		order, before := rand.Perm(n), ThreadTime()
		for _, i := range order {
			f(i)
		}
		total[call] += (ThreadTime() - before) / n
	}
	socket := func() int {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		must.Succeed(b, err)
		return fd
	}
	listener := socket()
	defer unix.Close(listener)
	must.Succeed(b, unix.Bind(listener, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	must.Succeed(b, unix.Listen(listener, batch))
	for first := 0; first < n; first += batch {
		for i := range batch {
			far[first+i] = socket()
			must.Succeed(b, unix.Connect(far[first+i], &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: int(rawLocal(listener).Port())}))
		}
		before := ThreadTime()
		for i := range batch {
			fd, _, err := rawAccept(listener)
			must.Succeed(b, err)
			near[first+i] = fd
		}
		total["accept"] += (ThreadTime() - before) / n
	}
	r := newRelay(b, 1)
	defer r.Close()
	l, message := r.loops[0], make([]byte, 150)
	l.generations.renew(0, client)
	measure("control", func(i int) { must.Succeed(b, l.watch(unix.EPOLL_CTL_ADD, near[i], false, 0, 0)) })
	measure("wait", func(int) { l.poller.poll(0) })
	for _, fd := range far {
		rawWrite(fd, message)
	}
	measure("event", func(i int) {
		if i%maxItemsPerTurn == 0 {
			l.poller.poll(0)
		}
	})
	l.readBuffer.take(maxRead)
	measure("read", func(i int) { rawRead(near[i], l.readBuffer) })
	measure("write", func(i int) { rawWrite(near[i], message) })
	measure("info", func(i int) { rawTCPInfo(near[i]) })

	channel, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	must.Succeed(b, err)
	defer unix.Close(channel[0])
	defer unix.Close(channel[1])
	rights := make([]byte, unix.CmsgSpace(8))
	measure("pass", func(i int) {
		must.Succeed(b, unix.Sendmsg(channel[0], l.readBuffer[:400], unix.UnixRights(near[i], far[i]), nil, 0))
		_, size, _, _, err := unix.Recvmsg(channel[1], l.readBuffer[:8], rights, 0)
		must.Succeed(b, err)
		rawRead(channel[1], l.readBuffer)
		messages, err := unix.ParseSocketControlMessage(rights[:size])
		must.Succeed(b, err)
		files, err := unix.ParseUnixRights(&messages[0])
		must.Succeed(b, err)
		for _, fd := range files {
			rawClose(fd)
		}
	})

	measure("shutdown", func(i int) { rawShutdown(near[i]) })
	for _, fd := range far {
		rawRead(fd, l.readBuffer)
		rawClose(fd)
	}
	measure("close", func(i int) { rawClose(near[i]) })
}
