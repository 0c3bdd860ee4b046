// The events that a member of hashicorp/raft offers to the explorer, such as a timeout, a proposal or a membership
// change, and how each is caused through the library's API or its simulated clock.

package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

type event struct {
	Name     string `json:"name"`
	Argument any    `json:"argument,omitempty"`
}

// number returns the argument, or 0 if it is no number.
func (e event) number() int {
	number, _ := e.Argument.(float64)
	return int(number)
}

// furtherEvents are those besides the standard ones. `read` and `tick` belong to long runs, and are never offered.
var furtherEvents = []string{
	"change_membership", "compact", "election_timeout", "fail_request", "lease_ends", "read", "tick", "transfer_leader",
}

func (m *member) offered() (events []event) {
	offer := func(name string, isEnabled bool) {
		if isEnabled {
			events = append(events, event{Name: name})
		}
	}
	offer("restart", m.mayCrash(m.id))
	if m.raft.State() == raft.Shutdown {
		return events
	}
	leads, voters, learners := m.raft.State() == raft.Leader, m.withSuffrage(raft.Voter), m.withSuffrage(raft.Nonvoter)
	votes := slices.Contains(voters, m.id)
	offer("campaign", !leads && (votes || m.LongRun) && m.mayCampaign(m.id))
	offer("lease_ends", !leads && !votes && m.leader() != 0 && !m.LongRun)
	offer("heartbeat", leads)
	offer("propose", leads)
	offer("election_timeout", leads && (m.CheckQuorum || m.LongRun) && !slices.Equal(voters, []int{m.id}))
	mayCompact := leads || m.FollowersCompact || m.LongRun
	offer("compact", m.Compactions > 0 && mayCompact && m.machine.applied.Load() > m.disk.snapshots.meta().Index)
	// In a long run, it is for the library to keep a change waiting.
	if leads && m.Changes > 0 && (m.acceptsChange() || m.LongRun && !m.calls.isOpen("change_membership")) {
		for _, change := range m.changes(voters, learners) {
			events = append(events, event{"change_membership", change})
		}
	}
	if m.Transfers > 0 && m.LongRun {
		events = append(events, event{"transfer_leader", 0}) // The library chooses, or refuses if it does not lead.
	}
	for id := 1; id <= m.members && leads; id++ {
		if m.Transfers > 0 && id != m.id && (slices.Contains(voters, id) || m.LongRun && slices.Contains(learners, id)) {
			events = append(events, event{"transfer_leader", id})
		}
		if m.FailingRequests && slices.ContainsFunc(m.pending, func(p *pending) bool { return p.To == id }) {
			events = append(events, event{"fail_request", id})
		}
	}
	return events
}

// changes returns the membership changes that the options allow, except those that would change nothing.
func (m *member) changes(voters, learners []int) (changes []string) {
	offer := func(isAllowed bool, kind byte, id int) {
		isNew := map[byte]bool{
			'v': !slices.Contains(voters, id),
			'l': !slices.Contains(learners, id),
			'r': slices.Contains(voters, id) && len(voters) > 1 || m.LongRun && slices.Contains(learners, id),
		}
		if isAllowed && 1 <= id && id <= m.members && isNew[kind] {
			changes = append(changes, fmt.Sprintf("%c%d", kind, id))
		}
	}
	for id := 1; id <= m.members && m.LongRun; id++ {
		offer(true, 'v', id)
		offer(!slices.Equal(voters, []int{id}), 'l', id)
		offer(true, 'r', id)
	}
	offer(m.Add, 'v', m.lastPresent()+1)
	offer(m.AddLearner, 'l', m.lastPresent()+1)
	offer(m.Promote, 'v', m.lastVoter()+1)
	offer(m.Demote, 'l', m.lastVoter())
	offer(m.Remove || m.RemoveTwo, 'r', m.lastVoter())
	offer(m.RemoveTwo, 'r', m.lastVoter()-1)
	offer(m.RemoveLeader, 'r', 1)
	slices.Sort(changes)
	return slices.Compact(changes)
}

// take begins an event.
func (m *member) take(e event) {
	if m.LongRun && m.takeByClock(e) {
		return
	}
	r := m.raft
	switch e.Name {
	case "campaign":
		m.fastForward(func() { <-m.transport.prepares })
	case "lease_ends":
		// The first check of the timeout may find that the leader was heard from too recently.
		m.fastForward(func() { time.Sleep(4 * electionTimeout) })
	case "heartbeat":
		m.fastForward(func() { time.Sleep(2 * commitTimeout) })
	case "election_timeout":
		m.fastForward(func() {
			for <-m.raft.LeaderCh() {
			}
		})
		m.transport.takeSent() // they are lost, or the leader would not step down
	case "propose":
		m.calls.begin(e, func() raft.Future { return r.Apply(fmt.Append(nil, "p", cmp.Or(e.number(), m.id)), 0) })
	case "read":
		m.read(e)
	case "compact":
		m.calls.begin(e, func() raft.Future { return r.Snapshot() })
	case "change_membership":
		m.calls.begin(e, func() raft.Future { return m.change(e.Argument.(string)) })
	case "transfer_leader":
		m.transfer(e)
	case "fail_request":
		close(m.takePending(func(p *pending) bool { return p.To == e.number() }).response)
	case "restart":
		m.stop()
		if m.VoteNotStored {
			must(m.disk.stable.SetUint64(keyVoteTerm, 0))
		}
		m.start()
	}
}

// takeByClock takes the events that stand for passing time in a long run, and says whether this is one.
func (m *member) takeByClock(e event) bool {
	switch e.Name {
	case "tick":
		m.clock.seed = int64(e.number())
		if m.raft.State() != raft.Leader { // Seeding takes longer than a tick, and a leader does not need it.
			m.seedTimeouts()
		}
		m.tick()
	case "heartbeat":
		m.tick()
	case "campaign":
		m.tickUntilTimeout()
	case "election_timeout":
		for range electionTicks {
			m.tick()
		}
	default:
		return false
	}
	return true
}

func (m *member) transfer(e event) {
	if !m.isTransferring() {
		m.transferee, m.hasSentTimeoutNow = e.number(), false
	}
	r, target := m.raft, server(e.number(), true)
	m.calls.begin(e, func() raft.Future {
		if e.number() == 0 {
			return r.LeadershipTransfer()
		}
		return r.LeadershipTransferToServer(target.ID, target.Address)
	})
}

// fastForward lets a long time pass.
func (m *member) fastForward(wait func()) {
	m.disk.log.parking.Store(&m.transport.stopped)
	wait()
	m.disk.log.parking.Store(nil)
}

func (m *member) change(word string) raft.Future {
	target := server(numberOf(word[1:]), true)
	switch {
	case word[0] == 'v':
		return m.raft.AddVoter(target.ID, target.Address, 0, 0)
	case word[0] == 'r':
		return m.raft.RemoveServer(target.ID, 0, 0)
	case slices.Contains(m.withSuffrage(raft.Voter), numberOf(target.ID)):
		return m.raft.DemoteVoter(target.ID, 0, 0)
	default:
		return m.raft.AddNonvoter(target.ID, target.Address, 0, 0)
	}
}

// withSuffrage returns the voters or learners of the latest membership.
func (m *member) withSuffrage(suffrage raft.ServerSuffrage) (ids []int) {
	for _, each := range m.raft.GetConfiguration().Configuration().Servers {
		if each.Suffrage == suffrage {
			ids = append(ids, numberOf(each.ID))
		}
	}
	return ids
}
