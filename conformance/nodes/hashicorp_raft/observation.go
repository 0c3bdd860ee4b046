// The response to the call `observe`: the state of a member of hashicorp/raft. The explorer treats equal observations
// as the same state, so this includes private fields of the library.

package main

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/hashicorp/raft"
)

// observe returns all that affects later steps of a member, and nothing else.
func (m *member) observe() map[string]any {
	snapshot := m.disk.snapshots.meta()
	log, apart := m.log(snapshot)
	state := map[string]any{
		"pending":  m.pending,
		"apart":    apart,
		"snapshot": fmt.Sprint(snapshot.ConfigurationIndex, " ", words(snapshot.Configuration)),
		"indexes": fmt.Sprint(
			m.private("lastLogIndex"), m.private("lastLogTerm"), m.private("lastSnapshotIndex"), m.private("lastSnapshotTerm"),
			m.raft.CommitIndex(), m.raft.AppliedIndex(), m.machine.applied.Load(),
		),
		"memberships": fmt.Sprint(m.private("configurations")),
	}
	if len(m.pending) == 0 {
		delete(state, "pending") // it may be nil or empty
	}
	role := "follower"
	var progress []map[string]any
	switch m.raft.State() {
	case raft.Shutdown:
		state["shut_down"] = true
	case raft.Candidate:
		role, state["granted"] = "candidate", m.granted
		if m.round == requestPreVote {
			role = "pre_candidate"
		}
	case raft.Leader:
		role, state["first_of_term"] = "leader", m.firstOfTerm()
		followers := m.followers()
		for _, id := range slices.Sorted(maps.Keys(followers)) {
			f := followers[id]
			state[fmt.Sprint("follower ", id)] = []any{f.next, f.isTriggered}
			if f.votes { // the library has no match index for a learner
				progress = append(progress, map[string]any{"node": id, "match_index": f.match, "next_index": f.next})
			}
		}
	}
	return map[string]any{
		"role": role, "term": m.raft.CurrentTerm(), "voted_for": m.vote(), "leader": m.leader(),
		// The library leaves its commit index alone when it installs a snapshot.
		"commit_index": max(m.raft.CommitIndex(), snapshot.Index),
		"log":          log, "progress": progress, "events": m.offered(), "state": state,
	}
}

// log returns the snapshot with the entries that follow it, and the other stored entries: trailing ones, or those after a gap.
func (m *member) log(snapshot raft.SnapshotMeta) (log, apart []entry) {
	log = []entry{{Index: snapshot.Index, Term: snapshot.Term}}
	for _, index := range m.disk.log.indexes() {
		var stored raft.Log
		must(m.disk.log.GetLog(index, &stored))
		each := entryOf(&stored)
		if index == 1 {
			each.Data = "" // all members begin with this membership, and it must not count as a committed proposal
		}
		if index == log[len(log)-1].Index+1 {
			log = append(log, each)
		} else {
			apart = append(apart, each)
		}
	}
	return log, apart
}

func (m *member) leader() int {
	_, id := m.raft.LeaderWithID()
	return numberOf(id)
}

func (m *member) vote() int {
	if term, _ := m.disk.stable.GetUint64(keyVoteTerm); term != m.raft.CurrentTerm() {
		return 0
	}
	vote, _ := m.disk.stable.Get(keyVote)
	return numberOf(vote)
}

// private reads a private field of the library, while its goroutines are blocked. None is ever written.
func (m *member) private(path ...string) reflect.Value {
	value := reflect.ValueOf(m.raft)
	for _, name := range path {
		value = reflect.Indirect(value).FieldByName(name)
	}
	return value
}

// follower is what a leader knows of another member.
type follower struct {
	next, match, failures uint64
	votes, isTriggered    bool
}

// followers returns none unless the member leads.
func (m *member) followers() map[int]follower {
	followers := map[int]follower{}
	if m.raft.State() != raft.Leader {
		return followers
	}
	matches := m.private("leaderState", "commitment", "matchIndexes")
	for id, replication := range m.private("leaderState", "replState").Seq2() {
		field := replication.Elem().FieldByName
		f := follower{next: field("nextIndex").Uint(), failures: field("failures").Uint(), isTriggered: field("triggerCh").Len() > 0}
		if match := matches.MapIndex(reflect.ValueOf(raft.ServerID(id.String()))); match.IsValid() {
			f.votes, f.match = true, match.Uint()
		}
		followers[numberOf(id.String())] = f
	}
	return followers
}

func (m *member) firstOfTerm() uint64 {
	return m.private("leaderState", "commitment", "startIndex").Uint()
}

// acceptsChange is the condition of configurationChangeChIfStable. Until it holds, a request for a change would block.
func (m *member) acceptsChange() bool {
	latest, committed := m.private("configurations", "latestIndex"), m.private("configurations", "committedIndex")
	return latest.Uint() == committed.Uint() && m.raft.CommitIndex() >= m.firstOfTerm()
}
