// One explored member of hashicorp/raft: how it starts, crashes and takes a step. A step applies an event or a message,
// lets the library's goroutines run until all are blocked, and collects what they have sent.

package main

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// The keys under which the library stores its vote (raft.go).
var keyVoteTerm, keyVote = []byte("LastVoteTerm"), []byte("LastVoteCand")

// member is a server with its disk, and what its goroutines keep in local variables.
type member struct {
	setup
	id    int
	disk  *disk
	clock clock
	// The number of requests so far, in a long run.
	serial int

	raft      *raft.Raft
	machine   *machine
	transport *transport
	calls     *calls
	// The requests whose responses can still have an effect, by receiver.
	pending []*pending
	// A candidate's kind of request, and the number of other members that have granted it.
	round   string
	granted int
	// The last request to transfer the leadership, and whether its TimeoutNow is sent.
	transferee        int
	hasSentTimeoutNow bool
}

// elections has for each setup the steps of each member, until member 1 is elected and its first entry committed everywhere.
var elections = map[setup]map[int][]call{}

// initial returns a member at its first start or, with `elected`, after the first election.
func initial(id int, s setup) *member {
	if s.Elected && elections[s] == nil {
		elections[s] = elect(s)
	}
	m := bootstrapped(id, s)
	for _, each := range elections[s][id] {
		m.step(each)
	}
	return m
}

func elect(s setup) map[int][]call {
	cluster, steps := map[int]*member{}, map[int][]call{}
	for _, name := range []string{"campaign", "heartbeat"} {
		for queue := []call{{Node: 1, Event: &event{Name: name}}}; len(queue) > 0; queue = queue[1:] {
			next := queue[0]
			// The clock is shared, so the others start only after the timeout of member 1 has passed.
			if cluster[next.Node] == nil {
				cluster[next.Node] = bootstrapped(next.Node, s)
				defer cluster[next.Node].stop()
			}
			steps[next.Node] = append(steps[next.Node], next)
			for _, sent := range cluster[next.Node].step(next) {
				queue = append(queue, call{Node: sent.To, From: next.Node, Message: sent})
			}
		}
	}
	return steps
}

// bootstrapped starts a member for the first time. A spare has an empty disk, as a server that is about to join has.
func bootstrapped(id int, s setup) *member {
	d := &disk{log: logStore{entries: map[uint64]raft.Log{}, monotonic: s.MonotonicLog}, stable: raft.NewInmemStore()}
	if id <= s.lastPresent() {
		must(raft.BootstrapCluster(s.config(id), &d.log, d.stable, &d.snapshots, nil, s.membership()))
	}
	m := &member{setup: s, id: id, disk: d}
	m.start()
	return m
}

func (m *member) start() {
	m.machine, m.calls, m.pending = &machine{snapshots: &m.disk.snapshots, digests: m.LongRun}, &calls{}, nil
	var fsm raft.FSM = m.machine
	if m.BatchApply {
		fsm = batchingMachine{m.machine}
	}
	m.disk.log.staged = m.disk.log.committed
	m.seedTimeouts()
	m.transport = &transport{
		id: m.id, received: make(chan raft.RPC), stopped: make(chan struct{}), prepares: make(chan struct{}),
		lastLogIndex:    func() uint64 { return m.private("raftState", "lastLogIndex").Uint() },
		replicatesTo:    func(id int) bool { _, follows := m.followers()[id]; return follows },
		sendsHeartbeats: m.LongRun, pipelines: m.Pipeline, clock: &m.clock,
	}
	var err error
	m.raft, err = raft.NewRaft(m.config(m.id), fsm, &m.disk.log, m.disk.stable, &m.disk.snapshots, m.transport)
	if err != nil {
		panic(err) // The library cannot start from what it has stored.
	}
	m.raft.RegisterObserver(raft.NewObserver(nil, false, m.delayChangeOfRole))
	time.Sleep(stepTime)
}

// stop ends all goroutines. Between steps nothing is being written, so this is the same as a crash.
func (m *member) stop() {
	shutdown := m.raft.Shutdown()
	close(m.transport.stopped)
	// Without a deadline, the timers of the other goroutines would keep the clock running forever.
	deadline := time.AfterFunc(shutdownTime, func() { panic("a goroutine of the library is blocked, so it does not shut down") })
	must(shutdown.Error())
	deadline.Stop()
	time.Sleep(stepTime)
}

// step takes an event or a message, and returns the messages that are sent.
func (m *member) step(c call) (sends []message) {
	var answered *pending
	m.decideRaceOfTriggers()
	switch b := c.Message.Body; {
	case c.Event != nil:
		m.take(*c.Event)
	case m.raft.State() == raft.Shutdown, b.Type == "": // A served read has no request.
	case b.Response != nil:
		answered = m.deliver(c.From, b.request, *b.Response)
	default:
		sends = append(sends, b.responded(c.From, m.receive(c.From, b.request)))
	}
	time.Sleep(stepTime)
	if m.backsOff() {
		time.Sleep(backoffTime)
	}
	for _, p := range m.collect(answered) {
		sends = append(sends, message{To: p.To, Type: p.Request.Type, Term: p.Request.Term, Body: body{request: p.Request}})
	}
	return sends
}

// receive passes a request to the library, and returns its response.
func (m *member) receive(from int, q request) any {
	requests, responses := m.transport.received, make(chan raft.RPCResponse, 1)
	for deadline := time.After(backoffTime); ; requests = nil {
		select {
		case requests <- q.rpc(from, responses):
		case response := <-responses:
			return response.Response
		case <-deadline:
			panic("the library's main goroutine is blocked, and does not respond to " + q.Type)
		}
	}
}

// deliver passes a response to the goroutine that waits for it, and returns the request. Without one, nothing happens.
func (m *member) deliver(from int, q request, r response) *pending {
	p := m.takePending(func(p *pending) bool { return p.To == from && reflect.DeepEqual(p.Request, q) })
	if p != nil {
		if q.asksForVote() && r.Success {
			m.granted++
		}
		p.response <- r
	}
	return p
}

func (m *member) takePending(matches func(*pending) bool) *pending {
	at := slices.IndexFunc(m.pending, matches)
	if at < 0 {
		return nil
	}
	p := m.pending[at]
	m.pending = slices.Delete(m.pending, at, at+1)
	return p
}

// collect returns the requests of a step, and forgets those whose responses the library would ignore.
func (m *member) collect(answered *pending) []*pending {
	sent, followers := m.transport.takeSent(), m.followers()
	slices.SortStableFunc(sent, inOrder)
	for _, p := range sent {
		if m.LongRun {
			m.serial++
			p.Request.Serial, p.tick = m.serial, m.clock.ticks
		}
		if p.Request.asksForVote() {
			m.pending = slices.DeleteFunc(m.pending, func(old *pending) bool { return old.Request.Type != timeoutNow })
			m.round, m.granted = p.Request.Type, 0
		} else if p.Request.Type == timeoutNow {
			m.hasSentTimeoutNow = true
		} else if f, ok := followers[p.To]; ok && answered != nil && answered.To == p.To && f.next <= answered.UpTo {
			p.UpTo = answered.UpTo // the same call of replicateTo goes on
		}
	}
	m.pending = append(m.pending, sent...)
	m.forgetObsolete()
	slices.SortStableFunc(m.pending, inOrder)
	return sent
}

// forgetObsolete leaves the goroutines of a former role blocked for good: their requests neither succeed nor fail.
func (m *member) forgetObsolete() {
	followers := m.followers()
	m.pending = slices.DeleteFunc(m.pending, func(p *pending) bool {
		if p.Request.asksForVote() {
			return m.raft.State() != raft.Candidate
		}
		_, follows := followers[p.To]
		return !follows && p.Request.Type != timeoutNow // Until that returns, a later term refuses proposals, too.
	})
}

// inOrder orders requests by their receivers, and by the goroutines that send them.
func inOrder(a, b *pending) int {
	return cmp.Or(
		cmp.Compare(a.To, b.To), cmp.Compare(a.Request.Type, b.Request.Type), cmp.Compare(a.Request.Term, b.Request.Term),
		cmp.Compare(a.Request.Index, b.Request.Index), cmp.Compare(len(a.Request.Entries), len(b.Request.Entries)),
	)
}

// decideRaceOfTriggers keeps a goroutine that replicates from choosing at random between two triggers: that of new
// entries, and that of a transfer. Both make it send all entries, so the first is dropped.
func (m *member) decideRaceOfTriggers() {
	if m.Transfers == 0 || m.raft.State() != raft.Leader {
		return
	}
	for _, replication := range m.private("leaderState", "replState").Seq2() {
		if trigger := fieldOf(replication, "triggerCh"); awaitsTransfer(replication) {
			reflect.NewAt(trigger.Type(), trigger.Addr().UnsafePointer()).Elem().TryRecv()
		}
	}
}

func (m *member) backsOff() bool {
	for _, f := range m.followers() {
		if f.failures > 0 {
			return true
		}
	}
	return false
}
