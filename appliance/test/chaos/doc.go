// Package chaos proves that nothing is lost when parts of a cluster die: its
// tests run three nodes of the real program, each in a network namespace of its
// own, with phones in a fourth one, break something, and judge from the phones.
//
// It holds only tests. They need root. The bed is made when the tests begin and
// removed when they end; one that a killed run left behind is removed by the
// next run. Without the build tag soak they inject fixed faults and judge only the
// outcome. The tag adds the faults that cost most time, bounds on elapsed time, and
// random faults from a seed that is printed: CHAOS_SEED=n repeats it. CHAOS=10m makes
// the random part last so long, CHAOS_FAULTS=100 makes it count instead, and with
// either no cluster has the race detector.
// The random part ends with a report, in JSON: what was lost, and the
// outages, by kind of fault and by transport.
// CHAOS_METHOD=two has all workers route by method two.
// CHAOS_LOGS=dir keeps the logs of the nodes there. The tag also adds a cluster that
// grows from one node to nine and shrinks to three, under calls by sipp, and BenchmarkRedial.
// MIXED=1h is the length of TestMixedLoad, which has all kinds of calls and looks for leaks.
//
// What it does not do: the clock of the machine is left alone; where the time of day
// is to jump, it does so in the processes of one node. A crash within a compaction of
// a journal is tested in package ha, on real processes with small journals.
package chaos
