// The calls that an application makes to hashicorp/raft. Each waits for its future in a goroutine of its own, and is
// reported in the step in which that is resolved.

package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// result is the outcome of the call for an event.
type result struct {
	event
	Index uint64 `json:"index,omitempty"`
	Error string `json:"error,omitempty"`
}

// calls are those since the member has started.
type calls struct {
	lock    sync.Mutex
	open    []event
	results []result
	// The last term in which a barrier has passed.
	barrierTerm uint64
}

// begin makes a call. `wait` returns its future, and may block before that.
func (c *calls) begin(e event, wait func() raft.Future) {
	c.open = append(c.open, e)
	go func() {
		future, outcome := wait(), result{event: e}
		if err := future.Error(); err != nil {
			outcome.Error = err.Error()
		} else if logged, ok := future.(raft.IndexFuture); ok {
			outcome.Index = logged.Index()
		}
		c.lock.Lock()
		defer c.lock.Unlock()
		at := slices.Index(c.open, e)
		c.open, c.results = slices.Delete(c.open, at, at+1), append(c.results, outcome)
	}()
}

func (c *calls) isOpen(name string) bool {
	return slices.ContainsFunc(c.open, func(e event) bool { return e.Name == name })
}

// takeResults returns those since it was last called, in an order that does not depend on the goroutines.
func (c *calls) takeResults() (results []result) {
	results, c.results = c.results, nil
	slices.SortFunc(results, func(a, b result) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return results
}

// read does what Consul does for a consistent read: a barrier once in each term, and then a check of the leadership.
func (m *member) read(e event) {
	r, c, term := m.raft, m.calls, m.term()
	c.begin(e, func() raft.Future {
		// Once the library has stopped, VerifyLeader may accept a call and never resolve it, whereas Barrier fails.
		if c.barrierTerm != term || r.State() == raft.Shutdown {
			if barrier := r.Barrier(0); barrier.Error() != nil {
				return barrier
			}
			c.barrierTerm = term
		}
		return verification{r.VerifyLeader()}
	})
}

// verification has one error for a lost leadership. If a follower refuses several reads at once, the order of a map
// decides which of them gets ErrNotLeader, and which ErrLeadershipLost.
type verification struct{ raft.Future }

func (v verification) Error() error {
	err := v.Future.Error()
	if errors.Is(err, raft.ErrNotLeader) {
		return raft.ErrLeadershipLost
	}
	return err
}

// served is the response to a read. As the client is no member, it is a message of the member to itself.
func (m *member) served(read event) any {
	return map[string]any{
		"to": m.id, "type": "served", "term": 0,
		"body": map[string]any{"read": fmt.Sprint(read.number()), "index": m.raft.AppliedIndex()},
	}
}
