// Five voters of hashicorp/raft 1.8.0 with the default configuration, their own timers, and the library's stores and
// transport in memory. One of them applies commands that were never committed. In further clusters, which keep
// fewer trailing entries, one of them votes for a candidate that lacks committed entries. In a folder of its own:
//
//	go mod init stale && go get github.com/hashicorp/raft@v1.8.0 && go run -mod=mod .
package main

import (
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// server is also its own state machine, which counts the commands that were never committed.
type server struct {
	*raft.Raft
	transport *raft.InmemTransport
	log       logStore
	stale     atomic.Int64
}

type logStore struct {
	*raft.InmemStore
	monotonic bool
}

func (s logStore) IsMonotonic() bool { return s.monotonic }

func (s *server) Apply(entry *raft.Log) any {
	if string(entry.Data) == "never committed" {
		s.stale.Add(1)
	}
	return nil
}

func (s *server) Snapshot() (raft.FSMSnapshot, error) { return &raft.MockSnapshot{}, nil }
func (s *server) Restore(io.ReadCloser) error         { return nil }

func connect(servers ...*server) {
	for _, from := range servers {
		for _, to := range servers {
			from.transport.Connect(to.transport.LocalAddr(), to.transport)
		}
	}
}

func leader(servers []*server) *server {
	for ; ; time.Sleep(10 * time.Millisecond) {
		for _, s := range servers {
			if s.State() == raft.Leader && s.Barrier(0).Error() == nil {
				return s
			}
		}
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

type schedule struct {
	// The numbers of commands that the old leader accepts in vain, and that its successor commits.
	conflicting, committed uint64
	trailingLogs           uint64
	// With `shared`, the lagging follower stores the conflicting commands, too.
	shared, monotonic bool
}

// cluster is in the state in which `old` has installed a snapshot of `next`, and `lagging` is still cut off.
type cluster struct {
	all                []*server
	old, next, lagging *server
}

func (c cluster) stop() {
	for _, s := range c.all {
		must(s.Shutdown().Error())
	}
}

// installOverConflict lets a leader accept commands that are never committed, and then install its successor's snapshot.
func installOverConflict(plan schedule) cluster {
	var all []*server
	var membership raft.Configuration
	for id := range 5 {
		address, transport := raft.NewInmemTransport(raft.ServerAddress(fmt.Sprint(id)))
		all = append(all, &server{transport: transport, log: logStore{raft.NewInmemStore(), plan.monotonic}})
		membership.Servers = append(membership.Servers, raft.Server{ID: raft.ServerID(address), Address: address})
	}
	connect(all...)
	for at, s := range all {
		config := raft.DefaultConfig()
		config.LocalID, config.LogLevel, config.TrailingLogs = membership.Servers[at].ID, "off", plan.trailingLogs
		var err error
		s.Raft, err = raft.NewRaft(config, s, s.log, s.log, raft.NewInmemSnapshotStore(), s.transport)
		must(err)
		must(s.BootstrapCluster(membership).Error())
	}

	// The leader and one follower are cut off. The leader accepts commands until its lease ends.
	old := leader(all)
	time.Sleep(time.Second)
	others := slices.DeleteFunc(slices.Clone(all), func(s *server) bool { return s == old })
	lagging, majority := others[0], others[1:]
	for _, s := range all {
		s.transport.DisconnectAll()
	}
	connect(majority...)
	if plan.shared {
		connect(old, lagging)
	}
	end := old.LastIndex() + plan.conflicting
	for range plan.conflicting {
		old.Raft.Apply([]byte("never committed"), 0)
	}
	for plan.shared && lagging.LastIndex() < end && old.State() == raft.Leader {
		time.Sleep(time.Millisecond)
	}
	old.transport.DisconnectAll()
	lagging.transport.DisconnectAll()

	// The majority commits more than TrailingLogs entries, and its leader compacts them.
	next := leader(majority)
	for range plan.committed {
		next.Raft.Apply([]byte("committed"), 0)
	}
	must(next.Barrier(0).Error())
	must(next.Raft.Snapshot().Error())

	// The old leader returns, and installs the snapshot.
	connect(append(majority, old)...)
	for old.AppliedIndex() < plan.committed {
		time.Sleep(10 * time.Millisecond)
	}
	return cluster{all, old, next, lagging}
}

// applyStaleEntries lets the old leader lead again. Then the follower returns.
func applyStaleEntries() {
	c := installOverConflict(schedule{conflicting: 100, committed: 11_000, trailingLogs: raft.DefaultConfig().TrailingLogs})
	defer c.stop()
	old, next, lagging := c.old, c.next, c.lagging
	address := old.transport.LocalAddr()
	must(next.LeadershipTransferToServer(raft.ServerID(address), address).Error())
	leader([]*server{old})
	connect(old, lagging)
	for lagging.AppliedIndex() < 11_000 {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Println("commands that were applied, though never committed:", lagging.stale.Load())
}

// askForVote sends the old leader the request that the follower would send as a candidate, with its true last entry.
func askForVote(conflicting uint64, monotonic bool) {
	c := installOverConflict(schedule{conflicting: conflicting, committed: 50, trailingLogs: 10, shared: true, monotonic: monotonic})
	defer c.stop()
	for _, s := range c.all {
		s.transport.DisconnectAll()
	}
	// A server refuses all candidates for as long as it knows a leader.
	time.Sleep(time.Second)
	for c.old.Leader() != "" {
		time.Sleep(10 * time.Millisecond)
	}

	var last raft.Log
	must(c.lagging.log.GetLog(c.lagging.LastIndex(), &last))
	voter, candidate := c.old.transport.LocalAddr(), []byte(c.lagging.transport.LocalAddr())
	request := raft.RequestVoteRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: candidate, Addr: candidate},
		Term:      c.old.CurrentTerm() + 1, LastLogIndex: last.Index, LastLogTerm: last.Term,
	}
	var response raft.RequestVoteResponse
	_, transport := raft.NewInmemTransport("")
	transport.Connect(voter, c.old.transport)
	must(transport.RequestVote(raft.ServerID(voter), voter, &request, &response))

	stats := c.old.Stats()
	stored, err := c.old.log.LastIndex()
	must(err)
	fmt.Printf("monotonic %v: the voter has snapshot %s/%s, cached last entry %s/%s, last stored index %d. Its vote for %d/%d: %v\n",
		monotonic, stats["last_snapshot_term"], stats["last_snapshot_index"], stats["last_log_term"], stats["last_log_index"],
		stored, last.Term, last.Index, response.Granted)
}

func main() {
	applyStaleEntries()
	for _, monotonic := range []bool{true, false} {
		askForVote(100, monotonic)
		askForVote(20, monotonic) // The control: the conflicting log ends before the snapshot does.
	}
}
