// A pipeline for the transport, over which a leader of hashicorp/raft sends entries without waiting for responses. The
// library's NetworkTransport has one, so this is how most deployments replicate.

package main

import (
	"time"

	"github.com/hashicorp/raft"
)

// pipeline has at most two requests in flight, as NetworkTransport has by default: the second blocks its sender.
type pipeline struct {
	transport *transport
	to        raft.ServerID
	open      chan *appendFuture
	broken    chan struct{}
	done      chan raft.AppendFuture
	closed    chan struct{}
}

type appendFuture struct {
	pending  *pending
	start    time.Time
	request  *raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
	err      error
}

func (f *appendFuture) Error() error                          { return f.err }
func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return f.request }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.response }

func (t *transport) AppendEntriesPipeline(to raft.ServerID, _ raft.ServerAddress) (raft.AppendPipeline, error) {
	if !t.pipelines {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	p := &pipeline{
		transport: t, to: to, open: make(chan *appendFuture), done: make(chan raft.AppendFuture),
		broken: make(chan struct{}), closed: make(chan struct{}),
	}
	go p.passResponsesInOrder()
	return p, nil
}

func (p *pipeline) AppendEntries(q *raft.AppendEntriesRequest, into *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	future := &appendFuture{pending: p.transport.send(p.to, appendRequestOf(q)), start: time.Now(), request: q, response: into}
	select {
	case p.open <- future:
	case <-p.broken:
		return nil, errFailed
	}
	// Otherwise chance would decide whether the sender's timer fires once or twice in a tick.
	time.Sleep(time.Until(p.transport.clock.end))
	return future, nil
}

// passResponsesInOrder ends at a rejection, as the library's reader does. A blocked sender then gets an error, since it
// would otherwise choose at random between leaving the pipeline and sending more.
func (p *pipeline) passResponsesInOrder() {
	defer close(p.broken)
	for future := range p.open {
		// The response may have overtaken an earlier one, and be here already. The sender goes first, or it could find
		// both a trigger and the end of the pipeline.
		time.Sleep(yieldToWrites)
		// This reads the maps of the library without a lock. After the pause, all its goroutines are blocked.
		if !p.transport.replicatesTo(numberOf(p.to)) {
			// As in forgetObsolete: a sender that went on would choose at random between stopping and sending more.
			<-p.transport.stopped
			return
		}
		var r response
		r, future.err = future.pending.await(p.transport.stopped)
		r.fill(future.response)
		select {
		case p.done <- future:
		case <-p.closed:
			return
		}
		if !r.Success {
			return
		}
		// As without a pipeline, the sender goes on after a commit, but before a write or a change of role ends.
		time.Sleep(yieldToMain)
	}
}

func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.done }

func (p *pipeline) Close() error {
	close(p.closed)
	close(p.open)
	return nil
}
