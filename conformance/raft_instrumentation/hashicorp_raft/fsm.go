// Wrappers around the user's FSM and SnapshotStore. They write each applied entry and each restored snapshot to the
// trace, so that `kubeproof check` can verify that all nodes apply the same entries in order.

package recorder

import (
	"io"
	"reflect"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// stateMachine records the commands and snapshots that an FSM gets.
type stateMachine struct {
	raft.FSM
	snapshots *snapshotStore
	recorder  *recorder
}

type batchingMachine struct {
	*stateMachine
	batching raft.BatchingFSM
}

type configurationMachine struct {
	*stateMachine
	store raft.ConfigurationStore
}

// wrapFSM keeps the optional interfaces of an FSM. The library passes configurations to a BatchingFSM in its batches.
func wrapFSM(fsm raft.FSM, snapshots *snapshotStore, r *recorder) raft.FSM {
	wrapped := &stateMachine{fsm, snapshots, r}
	switch fsm := fsm.(type) {
	case raft.BatchingFSM:
		return batchingMachine{wrapped, fsm}
	case raft.ConfigurationStore:
		return configurationMachine{wrapped, fsm}
	}
	return wrapped
}

func (m *stateMachine) Apply(entry *raft.Log) any {
	m.record(entry)
	return m.FSM.Apply(entry)
}

func (m batchingMachine) ApplyBatch(logs []*raft.Log) []any {
	m.record(logs...)
	return m.batching.ApplyBatch(logs)
}

func (m configurationMachine) StoreConfiguration(index uint64, configuration raft.Configuration) {
	m.store.StoreConfiguration(index, configuration)
}

func (m *stateMachine) record(logs ...*raft.Log) {
	m.recorder.mutex.Lock()
	defer m.recorder.mutex.Unlock()
	for _, entry := range logs {
		m.recorder.applied = entry.Index
		m.recorder.writeFact("apply", fields{"index": entry.Index, "term": entry.Term, "data": digest(entry)})
	}
}

func (m *stateMachine) Restore(source io.ReadCloser) error {
	snapshot := m.snapshots.readBy(source)
	if err := m.FSM.Restore(source); err != nil {
		return err
	}
	m.recorder.mutex.Lock()
	defer m.recorder.mutex.Unlock()
	m.recorder.writeSnapshot(snapshot, true)
	return nil
}

// snapshotStore remembers what was opened, because Restore is not told the index of its snapshot.
//
// The readers stay unwrapped, since an FSM may look for the type of its own store behind them.
type snapshotStore struct {
	raft.SnapshotStore
	mutex  sync.Mutex
	opened []openedSnapshot // The newest is first.
}

type openedSnapshot struct {
	meta   raft.SnapshotMeta
	reader io.ReadCloser
}

// Between the Open and the Restore of a snapshot, a former leader may still open one for each follower.
const openedMax = 16

func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, reader, err := s.SnapshotStore.Open(id)
	if err == nil {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		s.opened = slices.Insert(s.opened[:min(len(s.opened), openedMax-1)], 0, openedSnapshot{*meta, reader})
	}
	return meta, reader, err
}

// readBy returns the snapshot behind a reader, or else the one that was opened last.
func (s *snapshotStore) readBy(source io.ReadCloser) *raft.SnapshotMeta {
	if wrapper, ok := source.(raft.ReadCloserWrapper); ok {
		source = wrapper.WrappedReadCloser()
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	position := slices.IndexFunc(s.opened, func(opened openedSnapshot) bool {
		return reflect.ValueOf(source).Comparable() && opened.reader == source
	})
	meta := s.opened[max(position, 0)].meta
	return &meta
}
