// The events that a member of hashicorp/raft offers to the explorer, such as a timeout, a proposal or a membership
// change, and how each is caused through the library's API or its simulated clock.

package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

type event struct {
	Name     string `json:"name"`
	Argument any    `json:"argument,omitempty"`
}

// furtherEvents are those besides the standard ones.
var furtherEvents = []string{"change_membership", "compact", "election_timeout", "fail_request", "lease_ends"}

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
	leads, voters := m.raft.State() == raft.Leader, m.withSuffrage(raft.Voter)
	votes := slices.Contains(voters, m.id)
	offer("campaign", !leads && votes && m.mayCampaign(m.id))
	offer("lease_ends", !leads && !votes && m.leader() != 0)
	offer("heartbeat", leads)
	offer("propose", leads)
	offer("election_timeout", leads && m.CheckQuorum && !slices.Equal(voters, []int{m.id}))
	offer("compact", m.Compactions > 0 && (leads || m.FollowersCompact) && m.machine.applied.Load() > m.disk.snapshots.meta().Index)
	if leads && m.Changes > 0 && m.acceptsChange() {
		for _, change := range m.changes(voters, m.withSuffrage(raft.Nonvoter)) {
			events = append(events, event{"change_membership", change})
		}
	}
	for _, p := range m.pending {
		if leads && m.FailingRequests {
			events = append(events, event{"fail_request", p.To})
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
			'r': slices.Contains(voters, id) && len(voters) > 1,
		}
		if isAllowed && 1 <= id && id <= m.members && isNew[kind] {
			changes = append(changes, fmt.Sprintf("%c%d", kind, id))
		}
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

// take begins an event that is offered. Nobody waits for the futures.
func (m *member) take(e event) {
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
		m.raft.Apply(fmt.Append(nil, "p", m.id), 0)
	case "compact":
		m.raft.Snapshot()
	case "change_membership":
		m.change(e.Argument.(string))
	case "fail_request":
		close(m.takePending(func(p *pending) bool { return float64(p.To) == e.Argument }).response)
	case "restart":
		m.stop()
		if m.VoteNotStored {
			must(m.disk.stable.SetUint64(keyVoteTerm, 0))
		}
		m.start()
	}
}

// fastForward lets a long time pass.
func (m *member) fastForward(wait func()) {
	m.disk.log.parking.Store(&m.transport.stopped)
	wait()
	m.disk.log.parking.Store(nil)
}

func (m *member) change(word string) {
	target := server(numberOf(word[1:]), true)
	switch {
	case word[0] == 'v':
		m.raft.AddVoter(target.ID, target.Address, 0, 0)
	case word[0] == 'r':
		m.raft.RemoveServer(target.ID, 0, 0)
	case slices.Contains(m.withSuffrage(raft.Voter), numberOf(target.ID)):
		m.raft.DemoteVoter(target.ID, 0, 0)
	default:
		m.raft.AddNonvoter(target.ID, target.Address, 0, 0)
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
