// The response to the call `observe`: a member's whole state, and the events that it offers. It has the same form as
// the reference's, so that `kubeproof compare` can compare the two field by field.

package main

import (
	"maps"
	"reflect"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// `state` has everything that affects later steps, with the names of conformance/systems/raft/model/state.py and
// impl/raft/state.py, and normalized as in canonical.py. Zero and empty values are omitted.

type situation struct {
	Role        string       `json:"role"`
	Term        uint64       `json:"term"`
	Log         []entry      `json:"log"`
	CommitIndex uint64       `json:"commit_index"`
	VotedFor    uint64       `json:"voted_for"`
	Leader      uint64       `json:"leader"`
	Progress    []seenMember `json:"progress,omitempty"`
	Events      []event      `json:"events,omitempty"`
	State       any          `json:"state,omitempty"`
	*application
}

// application is what a long run observes instead of the state.
type application struct {
	Voters   []uint64 `json:"voters"`
	Outgoing []uint64 `json:"outgoing,omitempty"`
	Learners []uint64 `json:"learners,omitempty"`
	Applied  uint64   `json:"applied"`
	Digest   string   `json:"digest"`
}

// equals compares two observations of a long run.
func (s situation) equals(other situation) bool {
	return other.application != nil &&
		s.Role == other.Role && s.Term == other.Term && s.CommitIndex == other.CommitIndex &&
		s.VotedFor == other.VotedFor && s.Leader == other.Leader && s.Applied == other.Applied && s.Digest == other.Digest &&
		slices.Equal(s.Log, other.Log) && slices.Equal(s.Progress, other.Progress) && slices.Equal(s.Events, other.Events) &&
		slices.Equal(s.Voters, other.Voters) && slices.Equal(s.Outgoing, other.Outgoing) && slices.Equal(s.Learners, other.Learners)
}

type entry struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Data  string `json:"data,omitempty"`
}

type seenMember struct {
	Node       uint64 `json:"node"`
	MatchIndex uint64 `json:"match_index"`
	NextIndex  uint64 `json:"next_index"`
}

var roles = map[raft.StateType]string{
	raft.StateFollower: "follower", raft.StatePreCandidate: "pre_candidate", raft.StateCandidate: "candidate", raft.StateLeader: "leader",
}

func (m *member) observe() situation {
	status, current := m.node.BasicStatus(), currentMembership(m.node)
	told := situation{
		Role:        roles[status.RaftState],
		Term:        status.GetTerm(),
		Log:         m.log(),
		CommitIndex: status.GetCommit(),
		VotedFor:    status.GetVote(),
		Leader:      status.Lead,
		Events:      m.events(current),
	}
	if m.setup.LongRun {
		told.application = &application{current.Voters, current.VotersOutgoing, current.Learners, m.machine.applied, m.machine.digest}
	} else {
		told.State = m.state()
	}
	if status.RaftState == raft.StateLeader {
		trackerOf(m.node).Visit(func(id uint64, progress *tracker.Progress) {
			if id != m.id {
				told.Progress = append(told.Progress, seenMember{id, progress.Match, progress.Next})
			}
		})
	}
	return told
}

// log returns the member's log, stored or not. The first entry stands for the compacted prefix.
func (m *member) log() []entry {
	u := unstableOf(m.node)
	entries := u.entries()
	stored := *private[[]Entry](m.storage, "ents")
	log := make([]entry, 0, 1+len(stored)+len(entries))
	if snapshot := u.snapshot(); snapshot != nil {
		log = append(log, entry{Index: snapshot.GetMetadata().GetIndex(), Term: snapshot.GetMetadata().GetTerm()})
		stored = nil
	} else if len(entries) > 0 {
		stored = stored[:u.offset()-stored[0].GetIndex()]
	}
	for _, each := range slices.Concat(stored, entries) {
		log = append(log, entry{each.GetIndex(), each.GetTerm(), latin(each.Data)})
	}
	return log
}

func (m *member) state() object {
	told := object{"id": m.id, "node": nodeObject(m), "storage": storageObject(m.storage)}
	told.put("writes", each(m.writes, messageObject)).put("applies", each(m.applies, messageObject))
	told.put("answers", each(m.answers, func(answers []Message) any { return each(answers, messageObject) }))
	if m.ready != nil {
		told.put("ready", readyObject(m.ready))
	}
	return told.put("reads", each(m.reads, readObject)).put("pre_vote", m.preVote)
}

func nodeObject(m *member) object {
	node := object{"raft": raftObject(m)}
	node.put("prev_hard_state", hardStateObject(*private[HardState](m.node, "prevHardSt")))
	node.put("prev_soft_state", softStateObject(*private[*raft.SoftState](m.node, "prevSoftSt")))
	return node.put("steps_on_advance", each(*private[[]Message](m.node, "stepsOnAdvance"), messageObject))
}

func raftObject(m *member) object {
	r, status := raftOf(m.node), m.node.BasicStatus()
	messages := func(name string) []Message { return valueOf[[]Message](r, name) }
	told := object{}
	told.put("term", status.GetTerm()).put("vote", status.GetVote()).put("lead", status.Lead)
	told.put("state", stateName(status.RaftState)).put("is_learner", valueOf[bool](r, "isLearner"))
	told.put("lead_transferee", status.LeadTransferee).put("pending_conf_index", numberOf(r, "pendingConfIndex"))
	told.put("election_elapsed", uint64(fieldOf(r, "electionElapsed").Int()))
	told.put("randomized_election_timeout", uint64(fieldOf(r, "randomizedElectionTimeout").Int()))
	told.put("log", logObject(m.node)).put("tracker", trackerObject(m)).put("read_only", readOnlyObject(fieldOf(r, "readOnly").Elem()))
	told.put("uncommitted_size", numberOf(r, "uncommittedSize"))
	told.put("read_states", each(valueOf[[]raft.ReadState](r, "readStates"), readObject))
	told.put("pending_read_index_messages", each(messages("pendingReadIndexMessages"), messageObject))
	told.put("messages", each(byReceiver(messages("msgs")), messageObject))
	return told.put("messages_after_append", each(byReceiver(messages("msgsAfterAppend")), messageObject))
}

func logObject(node *raft.RawNode) object {
	log, u := logOf(node), unstableOf(node)
	unstable := object{}
	if u.snapshot() != nil {
		unstable.put("snapshot", snapshotObject(snapshotAt(u.snapshot())))
	}
	unstable.put("entries", each(u.entries(), entryObject))
	unstable.put("offset", u.offset()).put("offset_in_progress", numberOf(u.Value, "offsetInProgress"))
	unstable.put("snapshot_in_progress", valueOf[bool](u.Value, "snapshotInProgress"))
	told := object{}
	told.put("unstable", unstable).put("committed", numberOf(log, "committed")).put("applying", numberOf(log, "applying"))
	told.put("applied", numberOf(log, "applied")).put("applying_size", numberOf(log, "applyingEntsSize"))
	return told.put("applying_paused", valueOf[bool](log, "applyingEntsPaused"))
}

func trackerObject(m *member) object {
	tracked := trackerOf(m.node)
	voters := object{}
	voters.put("incoming", members(tracked.Voters[0])).put("outgoing", members(tracked.Voters[1]))
	config := object{}
	config.put("voters", voters).put("learners", members(tracked.Learners)).put("learners_next", members(tracked.LearnersNext))
	config.put("auto_leave", tracked.AutoLeave)
	leads := m.node.BasicStatus().RaftState == raft.StateLeader
	var progress, votes []any
	tracked.Visit(func(id uint64, known *tracker.Progress) {
		progress = append(progress, []any{id, m.progressObject(known, leads)})
	})
	for _, id := range slices.Sorted(maps.Keys(tracked.Votes)) {
		votes = append(votes, []any{id, tracked.Votes[id]})
	}
	told := object{}
	return told.put("config", config).put("progress", progress).put("votes", votes)
}

// progressObject tells of a leader only: what others still know of theirs is forgotten when they are elected.
func (m *member) progressObject(known *tracker.Progress, leads bool) object {
	told := object{}
	told.put("is_learner", known.IsLearner)
	if !leads {
		return told.put("next", uint64(1)).put("state", "")
	}
	told.put("match", known.Match).put("next", known.Next).put("sent_commit", numberOf(reflect.ValueOf(known).Elem(), "sentCommit"))
	if known.State != tracker.StateProbe {
		told.put("state", known.State.String())
	}
	told.put("pending_snapshot", known.PendingSnapshot).put("msg_app_flow_paused", known.MsgAppFlowPaused)
	// who was heard of matters to CheckQuorum, and to snapshots, which nobody else gets
	told.put("recent_active", known.RecentActive || !(m.setup.CheckQuorum || m.setup.Compactions > 0))
	if m.setup.Window+m.setup.WindowBytes > 0 {
		told.put("inflights", inflightsObject(known.Inflights))
	}
	return told
}

func inflightsObject(window *tracker.Inflights) object {
	start, buffer := *private[int](window, "start"), fieldOf(reflect.ValueOf(window).Elem(), "buffer")
	var messages []any
	for i := range window.Count() {
		message := buffer.Index((start + i) % *private[int](window, "size"))
		messages = append(messages, []any{numberOf(message, "index"), numberOf(message, "bytes")})
	}
	told := object{}
	return told.put("messages", messages).put("bytes", *private[uint64](window, "bytes"))
}

func readOnlyObject(readOnly reflect.Value) object {
	if !readOnly.FieldByName("unconfirmedReads").IsValid() {
		return readsByContextObject(readOnly)
	}
	unconfirmed := fieldOf(readOnly, "unconfirmedReads")
	var pending, acks []any
	for i := range unconfirmed.Len() {
		pending = append(pending, pendingReadObject(unconfirmed.Index(i).Elem()))
	}
	acknowledged := valueOf[map[uint64]uint64](readOnly, "acks")
	for _, id := range slices.Sorted(maps.Keys(acknowledged)) {
		acks = append(acks, []any{id, acknowledged[id]})
	}
	return object{}.put("pending", pending).put("confirmed", numberOf(readOnly, "confirmedReads")).put("acks", acks)
}

// readsByContextObject is for versions before 3.7, in which each read has acknowledgements of its own.
func readsByContextObject(readOnly reflect.Value) object {
	var pending []any
	for _, context := range valueOf[[]string](readOnly, "readIndexQueue") {
		request := fieldOf(readOnly, "pendingReadIndex").MapIndex(reflect.ValueOf(context)).Elem()
		acks := slices.Collect(maps.Keys(valueOf[map[uint64]bool](request, "acks")))
		pending = append(pending, pendingReadObject(request).put("acks", ids(acks)))
	}
	return object{}.put("pending", pending)
}

func pendingReadObject(request reflect.Value) object {
	return object{}.put("request", messageObject(valueOf[Message](request, "req"))).put("index", numberOf(request, "index"))
}

func storageObject(storage *raft.MemoryStorage) object {
	hardState, _, _ := storage.InitialState()
	snapshot, _ := storage.Snapshot()
	told := object{}
	told.put("hard_state", hardStateObject(hardState)).put("snapshot", snapshotObject(snapshot))
	return told.put("entries", each(*private[[]Entry](storage, "ents"), entryObject))
}

func readyObject(ready *raft.Ready) object {
	told := object{}
	if ready.SoftState != nil {
		told.put("soft_state", softStateObject(ready.SoftState))
	}
	told.put("hard_state", hardStateObject(ready.HardState)).put("read_states", each(ready.ReadStates, readObject))
	told.put("entries", each(ready.Entries, entryObject)).put("committed_entries", each(ready.CommittedEntries, entryObject))
	if !raft.IsEmptySnap(ready.Snapshot) {
		told.put("snapshot", snapshotObject(ready.Snapshot))
	}
	return told.put("messages", each(ready.Messages, messageObject)).put("must_sync", ready.MustSync)
}
