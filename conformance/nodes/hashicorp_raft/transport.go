// A raft.Transport without a network, which gives the explorer control over every message of hashicorp/raft.

package main

import (
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// pending is a request whose goroutine waits for the response.
type pending struct {
	To      int     `json:"to"`
	Request request `json:"request"`
	// A leader repeats rejected requests until the follower has this index: the argument of replicateTo.
	UpTo uint64 `json:"up_to,omitempty"`
	// It is closed if the request fails.
	response chan response
	// The tick at which it was sent.
	tick int64
}

// transport collects the library's requests. Each of them blocks until a step delivers its response.
type transport struct {
	id              int
	sendsHeartbeats bool
	pipelines       bool
	clock           *clock
	received        chan raft.RPC
	stopped         chan struct{}
	// The library prepares a request or a response. Nobody needs to listen.
	prepares     chan struct{}
	lastLogIndex func() uint64
	replicatesTo func(id int) bool

	lock sync.Mutex
	sent []*pending
	// The messages that the library has prepared in this step.
	prepared atomic.Int64
}

// Only an endless loop prepares so many messages in one step.
const preparedMax = 10_000

var errFailed = errors.New("the request has failed")

// takeSent returns the requests since it was last called.
func (t *transport) takeSent() (sent []*pending) {
	t.lock.Lock()
	defer t.lock.Unlock()
	sent, t.sent = t.sent, nil
	t.prepared.Store(0)
	return sent
}

// isCampaigning says whether a request for a vote is among those that are not taken yet.
func (t *transport) isCampaigning() bool {
	t.lock.Lock()
	defer t.lock.Unlock()
	return slices.ContainsFunc(t.sent, func(p *pending) bool { return p.Request.asksForVote() })
}

func (t *transport) call(to raft.ServerID, q request) (response, error) {
	return t.send(to, q).await(t.stopped)
}

func (t *transport) send(to raft.ServerID, q request) *pending {
	p := &pending{To: numberOf(to), Request: q, response: make(chan response, 1)}
	if q.Type == appendEntries || q.Type == installSnapshot {
		p.UpTo = t.lastLogIndex()
	}
	t.lock.Lock()
	t.sent = append(t.sent, p)
	t.lock.Unlock()
	return p
}

func (p *pending) await(stopped <-chan struct{}) (response, error) {
	select {
	case r, ok := <-p.response:
		if ok {
			return r, nil
		}
	case <-stopped:
	}
	return response{}, errFailed
}

func (t *transport) RequestPreVote(
	to raft.ServerID, _ raft.ServerAddress, q *raft.RequestPreVoteRequest, into *raft.RequestPreVoteResponse,
) error {
	r, err := t.call(to, request{Type: requestPreVote, Term: q.Term, Index: q.LastLogIndex, LogTerm: q.LastLogTerm})
	into.Term, into.Granted = r.Term, r.Success
	return err
}

func (t *transport) RequestVote(
	to raft.ServerID, _ raft.ServerAddress, q *raft.RequestVoteRequest, into *raft.RequestVoteResponse,
) error {
	r, err := t.call(to, request{
		Type: requestVote, Term: q.Term, Index: q.LastLogIndex, LogTerm: q.LastLogTerm, IsTransfer: q.LeadershipTransfer,
	})
	into.Term, into.Granted = r.Term, r.Success
	return err
}

func (t *transport) AppendEntries(
	to raft.ServerID, _ raft.ServerAddress, q *raft.AppendEntriesRequest, into *raft.AppendEntriesResponse,
) error {
	sent := appendRequestOf(q)
	if sent.isHeartbeat() && !t.sendsHeartbeats {
		// In a search, bare heartbeats would only keep timeouts from passing. They are due only while one passes, and are lost.
		<-t.stopped
		return errFailed
	}
	r, err := t.call(to, sent)
	r.fill(into)
	return err
}

func (t *transport) InstallSnapshot(
	to raft.ServerID, _ raft.ServerAddress, q *raft.InstallSnapshotRequest, into *raft.InstallSnapshotResponse, content io.Reader,
) error {
	data, err := io.ReadAll(content)
	must(err)
	r, err := t.call(to, request{
		Type: installSnapshot, Term: q.Term, Index: q.LastLogIndex, LogTerm: q.LastLogTerm, Data: string(data),
		Membership: words(raft.DecodeConfiguration(q.Configuration)), MembershipIndex: q.ConfigurationIndex,
	})
	into.Term, into.Success = r.Term, r.Success
	return err
}

// EncodePeer is called just before a leader reads its commit index for a request. The main goroutine may be about to
// raise that, and wins the race here.
func (t *transport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	if t.prepared.Add(1) > preparedMax {
		panic("the library prepares requests in an endless loop, without waiting for a response")
	}
	select {
	case t.prepares <- struct{}{}:
	default:
	}
	time.Sleep(yieldToMain)
	return []byte(address)
}

func (t *transport) DecodePeer(address []byte) raft.ServerAddress { return raft.ServerAddress(address) }
func (t *transport) LocalAddr() raft.ServerAddress                { return raft.ServerAddress(serverID(t.id)) }
func (t *transport) Consumer() <-chan raft.RPC                    { return t.received }
func (t *transport) SetHeartbeatHandler(func(raft.RPC))           {}

func (t *transport) TimeoutNow(to raft.ServerID, _ raft.ServerAddress, _ *raft.TimeoutNowRequest, _ *raft.TimeoutNowResponse) error {
	_, err := t.call(to, request{Type: timeoutNow})
	return err
}
