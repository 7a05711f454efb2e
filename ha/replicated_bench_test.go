package ha

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

// benchPair is a server of group 1 and its standby, on disks, with the time of
// a goroutine between them.
func benchPair(b *testing.B, records int) (server, standby *Replicated, begin func()) {
	var nodes [2]*Replicated
	mail := [2]chan []byte{make(chan []byte, 4096), make(chan []byte, 4096)}
	names := []string{"a", "b"}
	roles := [2]GroupRole{{Group: 1, Epoch: 1, Role: Serving, Peer: "b"}, {Group: 1, Epoch: 1, Role: Standby, Peer: "a"}}
	var mu sync.Mutex
	for i, name := range names {
		j, err := OpenJournal(b.TempDir(), Options{Identity: "bench", Log: quiet})
		if err != nil {
			b.Fatal(err)
		}
		nodes[i] = NewReplicated(j, PairOptions{
			Self: name, Cluster: "bench", Log: quiet,
			Send: func(_ string, msg []byte) bool {
				select {
				case mail[1-i] <- append([]byte(nil), msg...):
					return true
				default:
					return false
				}
			},
			Commit: func(_ uint32, _ uint64, _ string, process uint64, done func(error)) {
				mu.Lock()
				defer mu.Unlock()
				done(nil)
				for k := range nodes {
					roles[k].Synced, roles[k].Process = process != 0, process
					nodes[k].SetGroups([]GroupRole{roles[k]})
				}
			},
		})
	}
	var carriers sync.WaitGroup
	for i := range nodes {
		carriers.Go(func() {
			for msg := range mail[i] {
				nodes[i].Receive(names[1-i], msg)
			}
		})
	}
	b.Cleanup(func() {
		nodes[0].Close()
		nodes[1].Close()
		close(mail[0])
		close(mail[1])
		carriers.Wait()
	})
	nodes[0].SetGroups([]GroupRole{{Group: 1, Epoch: 1, Role: Serving}})
	value := make([]byte, 600)
	var all sync.WaitGroup
	for i := range records {
		if i%1000 == 0 {
			all.Wait()
		}
		all.Add(1)
		nodes[0].Put(1, fmt.Sprintf("reg/sip:user%06d@example.org", i), value, time.Now().Add(time.Hour), func(err error) {
			if err != nil {
				b.Error(err)
			}
			all.Done()
		})
	}
	all.Wait()
	return nodes[0], nodes[1], func() {
		mu.Lock()
		defer mu.Unlock()
		for i := range nodes {
			nodes[i].SetGroups([]GroupRole{roles[i]})
		}
	}
}

func awaitState(r *Replicated, state string) {
	for tick := time.NewTicker(time.Millisecond); r.Status()[0].State != state; {
		<-tick.C
	}
}

// BenchmarkReplicated is how many records a second are safe on the disk and at
// the standby, and how soon, by callers who each wait for theirs.
func BenchmarkReplicated(b *testing.B) {
	for _, volatile := range []bool{false, true} {
		for _, callers := range []int{1, 16, 256} {
			b.Run(fmt.Sprintf("volatile=%v/callers=%d", volatile, callers), func(b *testing.B) {
				server, _, begin := benchPair(b, 0)
				begin()
				awaitState(server, StateSynced)
				k, v := keys(callers), make([]byte, 600)
				waits := make([]time.Duration, b.N)
				var all sync.WaitGroup
				b.ResetTimer()
				for c := range callers {
					all.Go(func() {
						safe := make(chan error, 1)
						for i := c; i < b.N; i += callers {
							at := time.Now()
							if volatile {
								server.PutVolatile(1, k[c], v, time.Time{}, func(err error) { safe <- err })
							} else {
								server.Put(1, k[c], v, time.Time{}, func(err error) { safe <- err })
							}
							if err := <-safe; err != nil {
								b.Error(err)
							}
							waits[i] = time.Since(at)
						}
					})
				}
				all.Wait()
				slices.Sort(waits)
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "records/s")
				b.ReportMetric(float64(waits[b.N/2].Microseconds()), "µs-p50")
				b.ReportMetric(float64(waits[b.N*99/100].Microseconds()), "µs-p99")
			})
		}
	}
}

// BenchmarkResync is how long a standby with nothing takes to hold 100,000
// records of 600 bytes, while the server makes 1,000 changes a second.
func BenchmarkResync(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		server, standby, begin := benchPair(b, 100_000)
		stop := make(chan struct{})
		var serving sync.WaitGroup
		var slowest time.Duration
		serving.Go(func() {
			tick := time.NewTicker(time.Millisecond)
			defer tick.Stop()
			v := make([]byte, 600)
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				case <-tick.C:
				}
				at := time.Now()
				safe := make(chan error, 1)
				server.Put(1, fmt.Sprintf("reg/sip:user%06d@example.org", i%5000), v, time.Now().Add(time.Hour), func(err error) { safe <- err })
				if err := <-safe; err != nil {
					b.Error(err)
				}
				slowest = max(slowest, time.Since(at))
			}
		})
		b.StartTimer()
		begin()
		awaitState(server, StateSynced)
		b.StopTimer()
		close(stop)
		serving.Wait()
		b.ReportMetric(float64(slowest.Microseconds()), "µs-slowest-put")
		b.ReportMetric(float64(standby.Stats().Bytes)/1e6, "MB-of-records")
		b.StartTimer()
	}
}
