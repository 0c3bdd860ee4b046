// Shows the bug of hashicorp-raft-candidate-keeps-leader.md in hashicorp/raft 1.8.0, with real timers, and the library's stores
// and transport in memory. The configuration is the default, except for TrailingLogs. In a folder of its own:
//
//	go mod init candidate && go get github.com/hashicorp/raft@v1.8.0 && go run -mod=mod .
package main

import (
	"fmt"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

const patience = 30 * time.Second

type scenario struct {
	name      string
	noPreVote bool
	transfer  bool // The candidate receives TimeoutNow instead of a snapshot.
	lost      bool // TimeoutNow is lost.
	heartbeat bool // One heartbeat follows the snapshot or TimeoutNow.
	truncated bool // The leader fails before it has sent the snapshot's contents.
	sameLogs  bool // The snapshot has the last entry of the cluster.
	remedy    func(*cluster)
}

type server struct {
	*raft.Raft
	address   raft.ServerAddress
	transport *raft.InmemTransport
	store     *raft.InmemStore
	snapshots *raft.InmemSnapshotStore
}

// What passes from the leader to the lagging follower.
const (
	open int32 = iota
	closed
	oneSnapshot
	oneHeartbeat
)

type cluster struct {
	scenario
	leader, other, lagging *server
	phase                  atomic.Int32
	target                 atomic.Value // The address of the lagging follower.
}

// lossyTransport only loses requests, or the contents of one. It makes up none.
type lossyTransport struct {
	*raft.InmemTransport
	*cluster
}

func (t lossyTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (t lossyTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	switch phase := t.phase.Load(); {
	case phase == open || t.target.Load() != to:
	case phase == oneHeartbeat && q.PrevLogEntry == 0 && len(q.Entries) == 0:
		defer t.phase.Store(closed)
	default:
		return io.ErrClosedPipe
	}
	return t.InmemTransport.AppendEntries(id, to, q, r)
}

func (t lossyTransport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, r *raft.InstallSnapshotResponse, data io.Reader) error {
	switch phase := t.phase.Load(); {
	case phase == open || t.target.Load() != to:
	case phase != oneSnapshot:
		return io.ErrClosedPipe
	case t.heartbeat:
		defer t.phase.Store(oneHeartbeat)
	default:
		defer t.phase.Store(closed)
		if t.truncated {
			data = io.LimitReader(data, 0)
		}
	}
	return t.InmemTransport.InstallSnapshot(id, to, q, r, data)
}

func (t lossyTransport) TimeoutNow(id raft.ServerID, to raft.ServerAddress, q *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
	if t.heartbeat {
		defer t.phase.Store(oneHeartbeat)
	}
	if t.lost {
		return io.ErrClosedPipe
	}
	return t.InmemTransport.TimeoutNow(id, to, q, r)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func within(limit time.Duration, condition func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if condition() {
			return true
		}
	}
	return false
}

func await(what string, condition func() bool) {
	if !within(patience, condition) {
		panic("timed out waiting for " + what)
	}
}

func connect(servers ...*server) {
	for _, one := range servers {
		for _, other := range servers {
			one.transport.Connect(other.address, other.transport)
		}
	}
}

// start starts or restarts a server with the contents of its stores.
func (c *cluster) start(s *server) {
	if s.Raft != nil {
		must(s.Shutdown().Error())
	}
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = raft.ServerID(s.address), io.Discard
	config.TrailingLogs, config.PreVoteDisabled = 2, c.noPreVote
	var err error
	s.Raft, err = raft.NewRaft(config, &raft.MockFSM{}, s.store, s.store, s.snapshots, lossyTransport{s.transport, c})
	must(err)
}

func (c *cluster) bootstrap() {
	var voters raft.Configuration
	s := make([]*server, 3)
	for i := range s {
		address, transport := raft.NewInmemTransport(raft.ServerAddress(strconv.Itoa(i)))
		s[i] = &server{address: address, transport: transport, store: raft.NewInmemStore(), snapshots: raft.NewInmemSnapshotStore()}
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(address), Address: address})
	}
	connect(s...)
	for _, one := range s {
		c.start(one)
		must(one.BootstrapCluster(voters).Error())
	}
	await("the first leader", func() bool {
		for i, one := range s {
			if one.State() == raft.Leader && one.Barrier(0).Error() == nil {
				c.leader, c.other, c.lagging = one, s[(i+1)%3], s[(i+2)%3]
				return true
			}
		}
		return false
	})
	await("replication", func() bool { return c.lagging.LastIndex() == c.leader.LastIndex() })
}

func (c *cluster) outcome() string {
	begin := time.Now()
	if within(patience, func() bool {
		return c.leader.Apply([]byte("z"), 0).Error() == nil || c.other.Apply([]byte("z"), 0).Error() == nil ||
			c.lagging.Apply([]byte("z"), 0).Error() == nil
	}) {
		return fmt.Sprint("a command is committed after ", time.Since(begin).Round(100*time.Millisecond))
	}
	describe := func(s *server) string {
		leader, _ := s.LeaderWithID()
		return fmt.Sprintf("%v, term %d, index %d, names the failed leader: %t", s.State(), s.CurrentTerm(), s.LastIndex(), leader == c.leader.address)
	}
	return fmt.Sprintf("no leader for %v\n    lagging: %s\n    other:   %s", patience, describe(c.lagging), describe(c.other))
}

func (c *cluster) snapshotToCandidate() {
	for range 10 {
		must(c.leader.Apply([]byte("x"), 0).Error())
	}
	must(c.leader.Snapshot().Error())
	if !c.sameLogs {
		must(c.leader.Apply([]byte("y"), 0).Error())
	}
	await("the follower's timeout", func() bool { return c.lagging.State() == raft.Candidate })
	c.phase.Store(oneSnapshot)
	await("the snapshot", func() bool { return c.phase.Load() == closed })
}

func (c *cluster) transferToCandidate() {
	await("the follower's timeout", func() bool { return c.lagging.State() == raft.Candidate })
	if c.leader.LeadershipTransferToServer(raft.ServerID(c.lagging.address), c.lagging.address).Error() == nil {
		panic("the transfer was expected to fail")
	}
	await("the heartbeat", func() bool { return c.phase.Load() == closed })
	// The leader may still refuse commands just after it has reported the failure.
	await("one more entry", func() bool { return c.leader.Apply([]byte("y"), 0).Error() == nil })
}

func (c *cluster) run() string {
	c.bootstrap()
	c.target.Store(c.lagging.address)
	c.phase.Store(closed)
	c.lagging.transport.DisconnectAll()
	if c.transfer {
		c.transferToCandidate()
	} else {
		c.snapshotToCandidate()
	}
	must(c.leader.Shutdown().Error())
	c.phase.Store(open)
	connect(c.other, c.lagging)
	result := c.outcome()
	if c.remedy != nil {
		c.remedy(c)
		result += "\n  then: " + c.outcome()
	}
	return result
}

func main() {
	scenarios := []scenario{
		{name: "control, one heartbeat follows the snapshot", heartbeat: true},
		{name: "control, without pre-vote", noPreVote: true},
		{name: "control, no entry follows the snapshot", sameLogs: true},
		{name: "the leader fails during the snapshot", truncated: true},
		{name: "the leader fails after the snapshot, and the lagging voter is restarted later", remedy: func(c *cluster) {
			c.start(c.lagging)
			connect(c.other, c.lagging)
		}},
		{name: "the leader fails after the snapshot, and the other voter is restarted later", remedy: func(c *cluster) {
			c.start(c.other)
			connect(c.other, c.lagging)
		}},
		{name: "the leader fails after the snapshot, and returns later", remedy: func(c *cluster) {
			c.start(c.leader)
			connect(c.leader, c.other, c.lagging)
		}},
		{name: "control, TimeoutNow is lost and one heartbeat arrives", transfer: true, lost: true, heartbeat: true},
		{name: "control, no heartbeat follows TimeoutNow", transfer: true},
		{name: "the leader fails after TimeoutNow and one heartbeat, and the lagging voter is restarted later", transfer: true, heartbeat: true, remedy: func(c *cluster) {
			c.start(c.lagging)
			connect(c.other, c.lagging)
		}},
	}
	results := make([]string, len(scenarios))
	var all sync.WaitGroup
	for i, s := range scenarios {
		all.Go(func() { results[i] = (&cluster{scenario: s}).run() })
	}
	all.Wait()
	for i, s := range scenarios {
		fmt.Printf("%s: %s\n", s.name, results[i])
	}
}
