// The events that a member of go.etcd.io/raft offers to the explorer, such as a timeout, a proposal or a restart, and
// their effects. They mirror those of the reference's model, so that both can take the same steps.

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// Events of conformance/systems/raft/model/member.py, offered under the same conditions.
const (
	campaign, heartbeat, propose, restart = "campaign", "heartbeat", "propose", "restart"
	leaseEnds, electionTimeout            = "lease_ends", "election_timeout"
	changeMembership, transferLeader      = "change_membership", "transfer_leader"
	forgetLeader, compact, reportSnapshot = "forget_leader", "compact", "report_snapshot"
	written, write, answer, apply         = "written", "write", "answer", "apply"
	read, served                          = "read", "served" // asked by clients, never offered
)

// Events that the reference lacks. A tick is never offered, and its argument is the randomized election timeout.
const reportUnreachable, tick = "report_unreachable", "tick"

var ownEvents = []string{
	leaseEnds, electionTimeout, changeMembership, transferLeader, forgetLeader, compact, reportSnapshot,
	written, write, answer, apply, read, reportUnreachable, tick,
}

const succeeded, failed = "succeeded", "failed"

func (m *member) events(current membership) []event {
	events := m.clock(current)
	for _, work := range m.workInHand() {
		events = append(events, event{Name: work})
	}
	events = append(events, m.requests(current)...)
	if m.setup.Crashes > 0 && m.setup.mayCrash(m.id) {
		events = append(events, event{Name: restart})
	}
	return events
}

// clock returns the events that stand for passing time. A follower's lease must expire before it campaigns.
func (m *member) clock(current membership) []event {
	var events []event
	status, r := m.node.BasicStatus(), raftOf(m.node)
	isVoter := slices.Contains(current.Voters, m.id) || slices.Contains(current.VotersOutgoing, m.id)
	switch {
	case status.RaftState == raft.StateLeader:
		if m.setup.Heartbeats > 0 || m.setup.EndlessHeartbeats {
			events = append(events, event{Name: heartbeat})
		}
		if m.setup.CheckQuorum || status.LeadTransferee != raft.None {
			events = append(events, event{Name: electionTimeout})
		}
	case m.setup.CheckQuorum && status.Lead != raft.None && fieldOf(r, "electionElapsed").Int() < electionTick:
		events = append(events, event{Name: leaseEnds})
	case status.GetTerm() < m.setup.Terms && m.setup.mayCampaign(m.id) && (isVoter || m.setup.LongRun):
		events = append(events, event{Name: campaign})
	}
	return events
}

func (m *member) workInHand() []string {
	var work []string
	if m.ready != nil {
		work = append(work, written)
	}
	if len(m.writes) > 0 {
		work = append(work, write)
	}
	if len(m.answers) > 0 {
		work = append(work, answer)
	}
	if len(m.applies) > 0 {
		work = append(work, apply)
	}
	return work
}

// requests returns the events of clients and administrators.
func (m *member) requests(current membership) []event {
	events := make([]event, 0, 32)
	status := m.node.BasicStatus()
	leads := status.RaftState == raft.StateLeader
	if m.setup.Proposals > 0 && (leads || (m.setup.ForwardProposals && status.Lead != raft.None)) {
		events = append(events, event{Name: propose})
	}
	if m.setup.ForgetLeader && status.Lead != raft.None && !leads {
		events = append(events, event{Name: forgetLeader})
	}
	if m.setup.Changes > 0 && leads {
		for _, change := range m.setup.menu(current) {
			events = append(events, event{changeMembership, change})
		}
	}
	if m.setup.Transfers > 0 {
		for _, id := range m.transferees(current) {
			events = append(events, event{transferLeader, id})
		}
	}
	if m.setup.Compactions > 0 && (leads || m.setup.LongRun) && m.mayCompact() {
		events = append(events, event{Name: compact})
	}
	if !leads {
		return events
	}
	if m.setup.ReportUnreachable {
		trackerOf(m.node).Visit(func(id uint64, progress *tracker.Progress) {
			if id != m.id && progress.State == tracker.StateReplicate {
				events = append(events, event{reportUnreachable, id})
			}
		})
	}
	if m.setup.ReportSnapshots {
		trackerOf(m.node).Visit(func(id uint64, progress *tracker.Progress) {
			if progress.State == tracker.StateSnapshot {
				events = append(events, event{reportSnapshot, fmt.Sprint(id, " ", succeeded)}, event{reportSnapshot, fmt.Sprint(id, " ", failed)})
			}
		})
	}
	return events
}

// transferees returns the members that this one may be asked to make the leader. A follower forwards the request.
func (m *member) transferees(current membership) []uint64 {
	switch leader := m.node.BasicStatus().Lead; {
	case leader == m.id && m.setup.LongRun:
		others := slices.Concat(current.Voters, current.Learners, current.VotersOutgoing)
		return slices.DeleteFunc(slices.Compact(sorted(others)), func(id uint64) bool { return id == m.id })
	case leader == m.id:
		return current.Voters
	case leader != raft.None && m.setup.LongRun:
		return []uint64{m.id}
	}
	return nil
}

// ---- what each event does

func (m *member) do(happens event) {
	m.begin()
	switch happens.Name {
	case restart:
		m.restart()
		return
	case campaign:
		tolerate(m.node.Campaign())
	case leaseEnds:
		fieldOf(raftOf(m.node), "electionElapsed").SetInt(electionTick)
	case electionTimeout:
		m.leaderTimeout()
	case heartbeat:
		tolerate(stepLocally(m.node, messageText{Type: "MsgBeat"}.message()))
	case propose:
		m.report(happens, m.node.Propose(fmt.Appendf(nil, "p%d", cmp.Or(happens.number(), m.id))))
	case changeMembership:
		m.report(happens, m.node.ProposeConfChange(m.setup.changeOf(happens.Argument.(string))))
	case transferLeader:
		m.node.TransferLeader(happens.number())
	case reportUnreachable:
		m.node.ReportUnreachable(happens.number())
	case tick:
		fieldOf(raftOf(m.node), "randomizedElectionTimeout").SetInt(int64(max(happens.number(), electionTick)))
		m.node.Tick()
	case forgetLeader:
		tolerate(m.node.ForgetLeader())
	case compact:
		m.compact()
	case reportSnapshot:
		m.reportSnapshot(happens.Argument.(string))
	case written:
		m.written()
	case write:
		m.writeNext()
	case answer:
		m.hearAnswers()
	case apply:
		m.applyNext()
	case read:
		m.node.ReadIndex(fmt.Append(nil, happens.Argument))
	default:
		exitOn(fmt.Errorf("expected one of the events that are offered, got %q", happens.Name))
	}
	m.settle()
	m.normalise()
}

// number returns the argument, or 0 if it is no number.
func (e event) number() uint64 {
	number, _ := e.Argument.(float64)
	return uint64(number)
}

// leaderTimeout is the tick at which a leader looks at its quorum and gives a transfer up, without the heartbeat of that tick.
func (m *member) leaderTimeout() {
	r := raftOf(m.node)
	fieldOf(r, "electionElapsed").SetInt(electionTick - 1)
	fieldOf(r, "heartbeatElapsed").SetInt(-1)
	m.node.Tick()
}

func (m *member) reportSnapshot(argument string) {
	id, outcome, _ := strings.Cut(argument, " ")
	member, err := strconv.ParseUint(id, 10, 64)
	exitOn(err)
	status := raft.SnapshotFailure
	if outcome == succeeded {
		status = raft.SnapshotFinish
	}
	m.node.ReportSnapshot(member, status)
}

func (m *member) receive(message arriving) {
	m.begin()
	if message.Type == served {
		return
	}
	tolerate(m.node.Step(messageOf(message.Body)))
	m.settle()
	m.normalise()
}

// begin is where every step begins: nothing is sent, and what is applied is known from the node and its storage.
func (m *member) begin() {
	m.isKept = false
	m.sent, m.results = nil, nil
	m.applied = max(m.node.BasicStatus().Applied, snapshotIndexOf(m.storage))
	if m.ready != nil && len(m.ready.CommittedEntries) > 0 {
		m.applied = m.ready.CommittedEntries[len(m.ready.CommittedEntries)-1].GetIndex()
	}
}
