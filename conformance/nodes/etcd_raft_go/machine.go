// The state machine of the application around go.etcd.io/raft. Its state is a digest of the commands that it has
// applied, so members with equal digests have applied the same ones, be it from their logs or by a snapshot.

package main

import (
	"hash/fnv"
	"strconv"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

type machine struct {
	applied uint64
	digest  string
	// As ApplyConfChange has returned it, which is what an application puts into its snapshots.
	membership membership
}

type membership struct {
	Voters         []uint64 `json:"voters"`
	Learners       []uint64 `json:"learners"`
	VotersOutgoing []uint64 `json:"voters_outgoing"`
	LearnersNext   []uint64 `json:"learners_next"`
	AutoLeave      bool     `json:"auto_leave"`
}

type confState interface {
	GetVoters() []uint64
	GetLearners() []uint64
	GetVotersOutgoing() []uint64
	GetLearnersNext() []uint64
	GetAutoLeave() bool
}

func membershipOf(state confState) membership {
	return membership{
		sorted(state.GetVoters()), sorted(state.GetLearners()), sorted(state.GetVotersOutgoing()),
		sorted(state.GetLearnersNext()), state.GetAutoLeave(),
	}
}

// currentMembership is the one that a node acts on.
func currentMembership(node *raft.RawNode) membership {
	return membershipOf(trackerOf(node).ConfState())
}

func machineOf(snapshot Snapshot) machine {
	metadata := snapshot.GetMetadata()
	return machine{metadata.GetIndex(), string(snapshot.GetData()), membershipOf(metadata.GetConfState())}
}

func (m *member) applyEntry(entry Entry) {
	m.applied, m.machine.applied = entry.GetIndex(), entry.GetIndex()
	switch {
	case entry.GetType() != pb.EntryNormal:
		m.machine.membership = membershipOf(m.node.ApplyConfChange(decodeChange(entry)))
	case m.setup.LongRun && len(entry.Data) > 0: // The reference's snapshots, with which others are compared, are empty.
		hash := fnv.New64a()
		hash.Write(append([]byte(m.machine.digest), entry.Data...))
		m.machine.digest = strconv.FormatUint(hash.Sum64(), 16)
	}
}

// mayCompact says whether entries are applied and stored, and not yet in a snapshot.
func (m *member) mayCompact() bool {
	applied, pending := m.node.BasicStatus().Applied, unstableOf(m.node)
	if m.setup.LongRun {
		if pending.snapshot() != nil {
			return false
		}
		applied = m.machine.applied
	}
	return snapshotIndexOf(m.storage) < applied && applied < pending.offset()
}

// compact makes a snapshot of what is applied, and keeps only the trailing entries behind it.
func (m *member) compact() {
	_, err := m.storage.CreateSnapshot(m.applied, m.machine.membership.confState(), []byte(m.machine.digest))
	must(err)
	hardState, _, _ := m.storage.InitialState()
	m.storeHardState(hardState)
	first, _ := m.storage.FirstIndex()
	if last := min(m.applied, m.node.BasicStatus().Applied); last >= first+m.setup.TrailingLogs {
		must(m.storage.Compact(last - m.setup.TrailingLogs))
	}
}
