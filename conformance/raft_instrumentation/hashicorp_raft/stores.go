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

// stableStore records the writes of terms and votes.
type stableStore struct {
	raft.StableStore
	recorder *recorder
	voteTerm uint64
}

func (s *stableStore) SetUint64(key []byte, value uint64) error {
	r := s.recorder
	write := noWrite
	r.mutex.Lock()
	if string(key) == keyVoteTerm {
		s.voteTerm = value
	} else if string(key) == keyTerm && value != r.term {
		r.term = value
		write = r.startWrite("term", fields{"term": value})
	}
	r.mutex.Unlock()
	return r.endWrite(write, s.StableStore.SetUint64(key, value))
}

func (s *stableStore) Set(key, value []byte) error {
	if string(key) != keyCandidate {
		return s.StableStore.Set(key, value)
	}
	r := s.recorder
	<-r.observing // Every leader votes first, so none is elected unobserved.
	r.mutex.Lock()
	write := r.startWrite("vote", fields{"term": s.voteTerm, "vote": r.candidate(value)})
	r.mutex.Unlock()
	return r.endWrite(write, s.StableStore.Set(key, value))
}

// logStore records appends and deletions.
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
	r := s.recorder
	write := noWrite
	r.mutex.Lock()
	// A follower also stores entries that its snapshot already covers.
	if first := slices.IndexFunc(logs, func(entry *raft.Log) bool { return entry.Index > r.base }); first >= 0 {
		write = r.startWrite("append", fields{"index": logs[first].Index, "entries": entries(logs[first:])})
	}
	r.mutex.Unlock()
	return r.endWrite(write, s.LogStore.StoreLogs(logs))
}

// DeleteRange is a compaction if a snapshot covers the range, and otherwise a truncation.
func (s *logStore) DeleteRange(first, last uint64) error {
	snapshot, err := newestSnapshot(s.snapshots)
	if err != nil {
		return err
	}
	r := s.recorder
	write := noWrite
	r.mutex.Lock()
	if r.base < snapshot.Index && snapshot.Index <= r.applied { // A later one may be waiting for its Restore.
		r.writeSnapshot(snapshot, false)
	}
	if last > snapshot.Index {
		write = r.startWrite("append", fields{"index": max(first, r.base+1), "entries": []fields{}})
	}
	r.mutex.Unlock()
	return r.endWrite(write, s.LogStore.DeleteRange(first, last))
}

// writeSnapshot records a snapshot that is on disk already, so it has no number. It needs the mutex.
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
