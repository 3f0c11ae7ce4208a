package budget

import (
	"context"
	"testing"
	"testing/synctest"
)

const mib = 1 << 20

// limited returns a budget with limits of 256 MiB and 1024 files, of which free are left.
func limited(free Amount) *Budget {
	b := New()
	measure(b, free)
	return b
}

func measure(b *Budget, free Amount) (left Amount) {
	return b.Update(func() Measurement { return Measurement{Limit: Amount{256 * mib, 1024}, Free: free} })
}

// flood takes cost as often as it fits, and returns how often that is.
func flood(b *Budget, u Use, cost Amount) (n int64) {
	for b.Take(u, cost) {
		n++
	}
	return n
}

// acceptAll accepts connections until one has to wait, and counts them by their admission.
func acceptAll(b *Budget, c Clients) (n [3]int) {
	for a := b.Admit(c, new(sleeper)); a != Wait; a = b.Admit(c, new(sleeper)) {
		b.Accepted(c)
		n[a]++
	}
	return n
}

type sleeper struct{ woken int }

func (s *sleeper) Wake() { s.woken++ }

func wanted(b *Budget) bool {
	select {
	case <-b.Wanted():
		return true
	default:
		return false
	}
}

func TestEverythingFitsBeforeTheFirstMeasurement(t *testing.T) {
	b := New()
	for u := range Uses {
		if !b.Take(u, Amount{1 << 40, 1 << 30}) || b.Scarce(u) {
			t.Errorf("%v does not fit", u)
		}
	}
}

func TestAFloodOfOneUseLeavesRoomForConnections(t *testing.T) {
	free := Amount{200 * mib, 900}
	for u := Request; u < Uses; u++ {
		for _, cost := range []Amount{{Memory: mib}, {Files: 1}} {
			b := limited(free)
			var held Amount
			for range 10 { // each measurement finds what was taken before
				n := flood(b, u, cost)
				held = held.plus(Amount{n * cost.Memory, n * cost.Files})
				measure(b, free.minus(held))
			}
			if n := acceptAll(b, NoHooks)[Admitted]; held == (Amount{}) || n < 100 {
				t.Errorf("%v holds %+v, and leaves room for %d connections", u, held, n)
			}
		}
	}
}

func TestPeersThatHoldMuchLeaveSomethingForOthers(t *testing.T) {
	b, cost := limited(Amount{100 * mib, 400}), Amount{Files: 1}
	for b.TakeSpare(Request, cost) {
	}
	if n := flood(b, Request, cost); n < 20 {
		t.Errorf("%d files were left", n)
	}
}

func TestMemoryThatMeasurementsMissIsStillBounded(t *testing.T) {
	for u := Backlog; u < Hook; u++ { // requests set such memory aside
		b := limited(Amount{Memory: 200 * mib})
		var held int64
		for range 100 {
			held += flood(b, u, Amount{Memory: mib})
			measure(b, Amount{Memory: 200 * mib})
		}
		if held > 200 {
			t.Errorf("%v holds %d of 200 MiB", u, held)
		}
	}
}

func TestMemoryThatIsSetAsideIsNotSharedOut(t *testing.T) {
	free := Amount{100 * mib, 100}
	b := limited(free)
	b.SetAside(40 * mib)
	if left := measure(b, free); left.Memory != 60*mib || b.Take(Request, Amount{Memory: 60 * mib}) {
		t.Errorf("%+v are left", left)
	}
	b.SetAside(-40 * mib)
	if left := measure(b, free); left != free {
		t.Errorf("%+v are left afterwards", left)
	}
}

func TestRequestsThatLiveLongMayFillThreeQuartersOfTheMemory(t *testing.T) {
	b, held := limited(Amount{Memory: 200 * mib}), int64(0)
	for range 10 {
		held += flood(b, Request, Amount{Memory: mib})
		measure(b, Amount{Memory: (200 - held) * mib})
	}
	if held < 150 || held > 160 {
		t.Errorf("they hold %d of 200 MiB", held)
	}
}

func TestRequestsAndCallsHaveRoomWhenIdleConnectionsFillTheProcess(t *testing.T) {
	if n := flood(limited(Amount{}), Request, Amount{100 << 10, 1}); n < 20 {
		t.Errorf("%d requests fit", n)
	}
	b := limited(reserveOf(Amount{256 * mib, 1024}))
	defer b.ReserveForHooks()()
	if n := flood(b, Call, Amount{Memory: mib}); n != 5 || !b.Take(Hook, Amount{Memory: 8 * mib}) {
		t.Errorf("calls took %d MiB of the reserve", n)
	}
}

func TestWaitingRequestsAreServedBeforeNewClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, cost := limited(Amount{100 * mib, 100}), Amount{Files: 20}
		acceptAll(b, NoHooks)
		flood(b, Request, cost)
		before, granted := b.Stats()[Request].Held, make(chan bool)
		go func() { granted <- b.Await(t.Context(), cost) }()
		synctest.Wait()
		if left := measure(b, Amount{100 * mib, 50}); !<-granted || left.Files != 30 || b.Stats()[Request].Held != before.plus(cost) {
			t.Errorf("%+v are left; %+v", left, b.Stats()[Request])
		}
	})
}

func TestOnlySoManyRequestsWaitAndNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 1000
		b, granted := limited(Amount{100 * mib, 68}), make(chan bool, requests)
		ctx, cancel := context.WithCancel(t.Context())
		for range requests {
			go func() { granted <- b.Await(ctx, Amount{Files: 1}) }()
		}
		synctest.Wait()
		if waiting := requests - len(granted); waiting != 300 {
			t.Errorf("%d wait", waiting)
		}
		cancel()
		synctest.Wait()
		if measure(b, Amount{100 * mib, 68}); len(granted) != requests || b.Stats()[Request].Held != (Amount{}) {
			t.Errorf("%d have ended; %+v", len(granted), b.Stats()[Request])
		}
	})
}

// lateContext runs a measurement that finds capacity just before its waiter looks at it.
type lateContext struct {
	context.Context
	budget *Budget
}

func (c lateContext) Done() <-chan struct{} {
	measure(c.budget, Amount{100 * mib, 100})
	return c.Context.Done()
}

func TestAGrantThatCoincidesWithTheCancellationIsReported(t *testing.T) {
	b, cost := limited(Amount{100 * mib, 100}), Amount{mib, 1}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 { // Both channels are ready, and select chooses at random.
		if !b.Await(lateContext{ctx, b}, cost) {
			t.Fatalf("the caller will not release what it was granted: %+v", b.Stats()[Request])
		}
		b.Release(Request, cost)
	}
	if held := b.Stats()[Request].Held; held != (Amount{}) {
		t.Errorf("%+v are still held", held)
	}
}

func TestWhatIsReleasedCanBeTakenAgain(t *testing.T) {
	b, cost := limited(Amount{100 * mib, 100}), Amount{mib, 1}
	n := flood(b, Request, cost)
	b.Release(Request, Amount{n * mib, n})
	if again := flood(b, Request, cost); again != n || b.Stats()[Request].Held != (Amount{n * mib, n}) {
		t.Errorf("%d fit at first, and then %d; %+v", n, again, b.Stats()[Request])
	}
}

func TestChargesDuringAMeasurementCountInFull(t *testing.T) {
	b := New()
	left := b.Update(func() Measurement {
		b.Force(Request, Amount{10 * mib, 10})
		for range 2 {
			b.Accepted(NoHooks)
			b.AddStarting(1)
		}
		return Measurement{Free: Amount{100 * mib, 100}}
	})
	if want := (Amount{90*mib - 2*ConnectionMemory, 86}); left != want {
		t.Errorf("%+v are left, want %+v", left, want)
	}
}

// On a busy host, many clients can be accepted and set up between the count of the open files and the end of the measurement.
func TestClientsAcceptedDuringAMeasurementDoNotTakeTheReserveForHooks(t *testing.T) {
	const free = 400
	b := limited(Amount{200 * mib, free})
	defer b.ReserveForHooks()()
	var open int64
	b.Update(func() Measurement {
		open = int64(acceptAll(b, Calls)[Admitted])
		return Measurement{Limit: Amount{256 * mib, 1024}, Free: Amount{200 * mib, free}}
	})
	open += int64(acceptAll(b, Calls)[Admitted])
	measure(b, Amount{200 * mib, free - open})
	if hooks := acceptAll(b, OnlyHooks)[Admitted]; free-open != 96 || hooks < 96 {
		t.Errorf("clients took %d of %d files, and %d connections for hooks are accepted", open, free, hooks)
	}
}

func TestASetupThatEndsDuringAMeasurementIsStillCharged(t *testing.T) {
	b := New()
	b.AddStarting(10)
	left := b.Update(func() Measurement {
		b.AddStarting(-10) // they connected to their endpoints after the files were counted
		return Measurement{Free: Amount{100 * mib, 100}}
	})
	if left.Files != 90 {
		t.Errorf("%d files are left, want 90", left.Files)
	}
}

func TestTwoProcessesTogetherTakeNoMoreThanIsFree(t *testing.T) {
	b := New()
	for range 100 {
		b.Update(func() Measurement { return Measurement{Free: Amount{Memory: 100 * mib}, Shared: true} })
		flood(b, Hook, Amount{Memory: mib})
	}
	if held := b.Stats()[Hook].Held.Memory; held > 50*mib {
		t.Errorf("one of them holds %d of 100 MiB", held/mib)
	}
}

func TestHooksHaveAReserveThatClientsAndRequestsLeave(t *testing.T) {
	for _, free := range []Amount{{40 * mib, 1 << 20}, {200 * mib, 400}} {
		b := limited(free)
		release := b.ReserveForHooks()
		flood(b, Request, Amount{64 << 10, 1})
		acceptAll(b, NoHooks)
		if n := acceptAll(b, Calls); n[Admitted] < 24 {
			t.Errorf("%+v: other gRPC listeners accept %v", free, n)
		}
		if n := acceptAll(b, SomeHooks); n[Admitted] != 0 || n[OnlyIfHook] < 24 || !b.Full() {
			t.Errorf("%+v: listeners that may have hooks accept %v", free, n)
		}
		if n := acceptAll(b, OnlyHooks); n[Admitted] < 24 {
			t.Errorf("%+v: listeners for hooks accept %v", free, n)
		}
		with := measure(b, free)
		release()
		if without := measure(b, free); without.minus(with) != (Amount{16 * mib, 128}) {
			t.Errorf("%+v are left with hooks, and %+v without", with, without)
		}
	}
}

func TestABurstOfHandshakesDoesNotOpenTheReserve(t *testing.T) {
	b := New()
	defer b.ReserveForHooks()()
	b.AddStarting(200)
	measure(b, Amount{100 * mib, 128 + 200})
	if a := b.Admit(SomeHooks, new(sleeper)); a != Wait || b.Full() {
		t.Errorf("admission %d, full: %v", a, b.Full())
	}
}

func TestSmallHookCallsFitHoweverFullMemoryIs(t *testing.T) {
	b := limited(Amount{Memory: -25 * mib})
	if n := flood(b, Hook, Amount{Memory: mib}); n != 4 || b.Take(Call, Amount{Memory: 1}) {
		t.Errorf("%d MiB fit", n)
	}
}

func TestBacklogsHaveRoomWhenIdleConnectionsFillTheMemory(t *testing.T) {
	b := limited(Amount{})
	if n := flood(b, Backlog, Amount{Memory: 16 << 10}); n < 64 {
		t.Errorf("%d backlogs fit", n)
	}
}

func TestAWaiterIsWokenOnceWhenItMayAccept(t *testing.T) {
	b, waits, gone := limited(Amount{}), new(sleeper), new(sleeper)
	if b.Admit(NoHooks, waits) != Wait || b.Admit(NoHooks, gone) != Wait || !wanted(b) {
		t.Fatal("they do not wait for a measurement")
	}
	b.Forget(gone)
	for i, want := range []int{0, 0, 1, 1} {
		if measure(b, Amount{mib, int64(i)}); waits.woken != want || gone.woken != 0 {
			t.Errorf("with %d files they were woken %d and %d times", i, waits.woken, gone.woken)
		}
	}
}

func TestAMeasurementIsWantedAfterAQuarterOfWhatWasFree(t *testing.T) {
	b := limited(Amount{100 * mib, 100})
	if b.Force(Call, Amount{Memory: 25 * mib}); wanted(b) {
		t.Error("it is wanted too early")
	}
	if b.Force(Call, Amount{Memory: 1}); !wanted(b) {
		t.Error("it is not wanted")
	}
}

func TestAMeterChargesInStepsAndReturnsEverything(t *testing.T) {
	b := limited(Amount{Memory: 3 * mib})
	m := b.Meter(Call)
	taken := 0
	for m.Take(100) {
		taken += 100
	}
	if held := b.Stats()[Call].Held.Memory; !m.Scarce() || held < int64(taken) || held > mib || taken < mib-2*meterStep {
		t.Errorf("%d bytes were taken and %d charged; scarce: %v", taken, held, m.Scarce())
	}
	m.Add(-taken)
	if m.Settle(); b.Stats()[Call].Held.Memory != 0 || m.Scarce() {
		t.Errorf("%+v afterwards; scarce: %v", b.Stats()[Call], m.Scarce())
	}
}

func TestBytesGivenToTheKernelCountUntilTheNextMeasurement(t *testing.T) {
	b := limited(Amount{Memory: 8 * mib})
	m := b.Meter(Backlog)
	if m.Pass(20 * mib); !m.Scarce() || !wanted(b) {
		t.Error("more than is free may wait in sockets")
	}
	measure(b, Amount{Memory: 8 * mib})
	if m.Settle(); m.Scarce() {
		t.Error("they still count")
	}
}

func TestTheBudgetIsAmpleWhileAQuarterOfEachLimitIsFree(t *testing.T) {
	if !New().Ample() {
		t.Error("a budget without limits is not ample")
	}
	for free, want := range map[Amount]bool{{64 * mib, 256}: true, {63 * mib, 1000}: false, {200 * mib, 255}: false} {
		if b := limited(free); b.Ample() != want || b.Exhausted() {
			t.Errorf("with %+v free: ample %v, exhausted %v", free, b.Ample(), b.Exhausted())
		}
	}
}
