// The ticks by which a long run drives the real timers of hashicorp/raft: heartbeats, elections, the lease and transfers.
//
// The library draws each timeout at random, and a run must be repeatable. A follower or candidate draws in one goroutine,
// so a seed suffices. A leader's goroutines draw in no fixed order. Each of their timers is shorter than a tick and ends
// in a request that waits for a later step, so the order decides only when in a tick they send.
//
// No seed decides a `select` with several ready cases, so the adapter must keep the library from reaching one.

package main

import (
	"math/rand"
	"time"

	"github.com/hashicorp/raft"
)

const (
	electionTicks = 4
	tickTime      = 50 * time.Hour
	// A request without a response fails at this tick, as it does after the timeout of a real transport.
	requestTicks = 2
)

// clock counts the ticks of a member, through all its restarts.
type clock struct {
	ticks, seed int64
	// When the current or last tick ends.
	end time.Time
}

func (m *member) seedTimeouts() {
	if m.LongRun {
		rand.Seed(m.clock.seed<<24 + m.clock.ticks<<8 + int64(m.id))
	}
}

func (m *member) tick() {
	m.clock.ticks++
	m.clock.end = time.Now().Add(tickTime)
	// A leader may have stepped down in an earlier tick of this step. If a request of its term failed now, the goroutine
	// would choose at random between stopping and sending more.
	m.forgetObsolete()
	m.fastForward(func() {
		for {
			p := m.takePending(func(p *pending) bool { return p.tick+requestTicks <= m.clock.ticks })
			if p == nil {
				break
			}
			close(p.response)
		}
		time.Sleep(tickTime + stepTime)
	})
}

// tickUntilTimeout lets a follower's or candidate's timeout pass. A follower may check it once before it is due.
func (m *member) tickUntilTimeout() {
	state, term := m.raft.State(), m.term()
	m.seedTimeouts()
	for range 3 * electionTicks {
		if m.tick(); m.raft.State() != state || m.term() != term || m.transport.isCampaigning() {
			return
		}
	}
}

// delayChangeOfRole is called by the library's main goroutine as it changes its role.
func (m *member) delayChangeOfRole(seen *raft.Observation) bool {
	if _, isRole := seen.Data.(raft.RaftState); isRole {
		// A leader that steps down races with its goroutines that replicate. They win here, and send what they were about
		// to. Within a tick, waiting for its end gives the timers of the new role a whole tick.
		time.Sleep(max(time.Until(m.clock.end), 0) + yieldToAll)
		m.seedTimeouts()
	}
	return false
}
