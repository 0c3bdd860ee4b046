// Wrappers around the user's StableStore and LogStore. They write each stored term, vote and entry to the trace, from
// which `kubeproof check` rebuilds the node's log and verifies that a restart loses nothing.

package recorder

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// The library's keys in a StableStore, from its raft.go.
const (
	keyTerm      = "CurrentTerm"
	keyVoteTerm  = "LastVoteTerm"
	keyCandidate = "LastVoteCand"
)

// stableStore records terms and votes once they are written.
type stableStore struct {
	raft.StableStore
	recorder *recorder
	voteTerm uint64
}

func (s *stableStore) SetUint64(key []byte, value uint64) error {
	if err := s.StableStore.SetUint64(key, value); err != nil {
		return err
	}
	r := s.recorder
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if string(key) == keyVoteTerm {
		s.voteTerm = value
	} else if string(key) == keyTerm && value != r.term {
		r.term = value
		r.writeFact("term", fields{"term": value})
	}
	return nil
}

func (s *stableStore) Set(key, value []byte) error {
	if err := s.StableStore.Set(key, value); err != nil || string(key) != keyCandidate {
		return err
	}
	r := s.recorder
	<-r.observing // Every leader votes first, so none is elected unobserved.
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.writeFact("vote", fields{"term": s.voteTerm, "vote": r.candidate(value)})
	return nil
}

// logStore records appends and deletions once they are written.
type logStore struct {
	raft.LogStore
	snapshots raft.SnapshotStore
	recorder  *recorder
}

// commitTracking is what raft.CommitTrackingLogStore adds to a LogStore.
type commitTracking interface {
	StageCommitIndex(index uint64) error
	GetCommitIndex() (uint64, error)
}

// wrapLogs keeps the optional interfaces of a store, because they change what the library does.
func wrapLogs(logs raft.LogStore, snapshots raft.SnapshotStore, r *recorder) raft.LogStore {
	wrapped := &logStore{logs, snapshots, r}
	if tracking, ok := logs.(commitTracking); ok {
		return struct {
			*logStore
			commitTracking
		}{wrapped, tracking}
	}
	return wrapped
}

func (s *logStore) IsMonotonic() bool {
	store, ok := s.LogStore.(raft.MonotonicLogStore)
	return ok && store.IsMonotonic()
}

func (s *logStore) StoreLog(entry *raft.Log) error {
	return s.StoreLogs([]*raft.Log{entry})
}

func (s *logStore) StoreLogs(logs []*raft.Log) error {
	if err := s.LogStore.StoreLogs(logs); err != nil {
		return err
	}
	r := s.recorder
	r.mutex.Lock()
	defer r.mutex.Unlock()
	// A follower also stores entries that its snapshot already covers.
	if first := slices.IndexFunc(logs, func(entry *raft.Log) bool { return entry.Index > r.base }); first >= 0 {
		r.writeFact("append", fields{"index": logs[first].Index, "entries": entries(logs[first:])})
	}
	return nil
}

// DeleteRange is a compaction if a snapshot covers the range, and otherwise a truncation.
//
// Both are recorded first: after a crash, the stores may hold more than the trace says, but never less.
func (s *logStore) DeleteRange(first, last uint64) error {
	snapshot, err := newestSnapshot(s.snapshots)
	if err != nil {
		return err
	}
	r := s.recorder
	r.mutex.Lock()
	if r.base < snapshot.Index && snapshot.Index <= r.applied { // A later one may be waiting for its Restore.
		r.writeSnapshot(snapshot, false)
	}
	if last > snapshot.Index {
		r.writeFact("append", fields{"index": max(first, r.base+1), "entries": []fields{}})
	}
	r.mutex.Unlock()
	return s.LogStore.DeleteRange(first, last)
}

// writeSnapshot needs the mutex.
func (r *recorder) writeSnapshot(snapshot *raft.SnapshotMeta, restored bool) {
	fact := membership(snapshot.Configuration)
	fact["index"], fact["term"], fact["restored"] = snapshot.Index, snapshot.Term, restored
	r.base = max(r.base, snapshot.Index)
	r.writeFact("snapshot", fact)
}

// newestSnapshot returns one with index 0 if there is none.
func newestSnapshot(snapshots raft.SnapshotStore) (*raft.SnapshotMeta, error) {
	all, err := snapshots.List()
	if err != nil || len(all) == 0 {
		return &raft.SnapshotMeta{}, err
	}
	return all[0], nil
}

// entriesAfter returns the entries that continue a snapshot.
//
// When the library installs a snapshot that contradicts its log, it leaves the later entries in the store until a
// leader overwrites them. The Raft paper discards them (figure 13), and so does the trace
// (https://github.com/hashicorp/raft/issues/697).
func entriesAfter(snapshot *raft.SnapshotMeta, logs raft.LogStore) ([]*raft.Log, error) {
	last, err := logs.LastIndex()
	if err != nil {
		return nil, err
	}
	var covered raft.Log
	if logs.GetLog(snapshot.Index, &covered) == nil && covered.Term != snapshot.Term {
		return nil, nil
	}
	var stored []*raft.Log
	for index := snapshot.Index + 1; index <= last; index++ {
		entry := new(raft.Log)
		if err := logs.GetLog(index, entry); err != nil {
			return nil, err
		}
		stored = append(stored, entry)
	}
	if len(stored) > 0 && stored[0].Term < snapshot.Term {
		return nil, nil
	}
	return stored, nil
}

// termAndVote returns the stored term, and the address of the candidate that has the node's vote in that term.
func termAndVote(stable raft.StableStore) (uint64, []byte, error) {
	term, termErr := stable.GetUint64([]byte(keyTerm))
	voteTerm, voteErr := stable.GetUint64([]byte(keyVoteTerm))
	candidate, candidateErr := stable.Get([]byte(keyCandidate))
	if voteTerm != term {
		candidate = nil
	}
	// The library, too, recognises a missing key by this text.
	isMissing := func(err error) bool { return err != nil && err.Error() == "not found" }
	return term, candidate, errors.Join(slices.DeleteFunc([]error{termErr, voteErr, candidateErr}, isMissing)...)
}
