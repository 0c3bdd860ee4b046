// The storage and the state machine of an explored member of hashicorp/raft, all in memory. The stores survive a
// restart of the member, and imitate those that real deployments use.

package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// disk is what survives a crash.
type disk struct {
	log       logStore
	stable    *raft.InmemStore
	snapshots snapshotStore
}

// logStore behaves like raft-boltdb: the first and last index are those of the entries that it has. The library's
// InmemStore computes them from the calls, and is wrong once the log has a gap.
type logStore struct {
	lock      sync.Mutex
	entries   map[uint64]raft.Log
	monotonic bool
	// While it is set, callers of FirstIndex wait until the channel is closed.
	parking atomic.Pointer[chan struct{}]
}

func (s *logStore) IsMonotonic() bool { return s.monotonic }

// indexes returns those of all entries, in order.
func (s *logStore) indexes() []uint64 {
	s.lock.Lock()
	defer s.lock.Unlock()
	return slices.Sorted(maps.Keys(s.entries))
}

// FirstIndex is called by a leader's metrics every ten seconds, which would be a million calls in one timeout.
func (s *logStore) FirstIndex() (uint64, error) {
	if parking := s.parking.Load(); parking != nil {
		<-*parking
	}
	return append(s.indexes(), 0)[0], nil
}

func (s *logStore) LastIndex() (uint64, error) { return slices.Max(append(s.indexes(), 0)), nil }

func (s *logStore) GetLog(index uint64, into *raft.Log) error {
	s.lock.Lock()
	defer s.lock.Unlock()
	found, ok := s.entries[index]
	if !ok {
		return raft.ErrLogNotFound
	}
	*into = found
	return nil
}

func (s *logStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

// StoreLogs is slower than the other goroutines. That decides whether a new leader's first request has its first entry.
func (s *logStore) StoreLogs(entries []*raft.Log) error {
	time.Sleep(yieldToAll)
	s.lock.Lock()
	defer s.lock.Unlock()
	for _, entry := range entries {
		s.entries[entry.Index] = *entry
	}
	return nil
}

func (s *logStore) DeleteRange(first, last uint64) error {
	s.lock.Lock()
	defer s.lock.Unlock()
	maps.DeleteFunc(s.entries, func(index uint64, _ raft.Log) bool { return first <= index && index <= last })
	return nil
}

// snapshotStore keeps the snapshot that the library's FileSnapshotStore would list first: that of the highest term and index.
type snapshotStore struct {
	newest atomic.Pointer[raft.SnapshotMeta]
}

// meta returns that of the newest snapshot; its index is 0 if there is none.
func (s *snapshotStore) meta() raft.SnapshotMeta {
	if newest := s.newest.Load(); newest != nil {
		return *newest
	}
	return raft.SnapshotMeta{}
}

func (s *snapshotStore) Create(
	version raft.SnapshotVersion, index, term uint64, membership raft.Configuration, membershipIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	return &sink{s, raft.SnapshotMeta{
		Version: version, ID: fmt.Sprint(index), Index: index, Term: term,
		Configuration: membership, ConfigurationIndex: membershipIndex,
	}}, nil
}

func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	if newest := s.newest.Load(); newest != nil {
		return []*raft.SnapshotMeta{newest}, nil
	}
	return nil, nil
}

// Open also opens a snapshot that was just received, and is older than the newest.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta := s.meta()
	meta.Index = uint64(numberOf(id))
	return &meta, io.NopCloser(bytes.NewBufferString(id)), nil
}

type sink struct {
	store *snapshotStore
	meta  raft.SnapshotMeta
}

func (s *sink) ID() string                     { return s.meta.ID }
func (s *sink) Write(data []byte) (int, error) { return len(data), nil }
func (s *sink) Cancel() error                  { return nil }

func (s *sink) Close() error {
	if old := s.store.meta(); slices.Compare([]uint64{s.meta.Term, s.meta.Index}, []uint64{old.Term, old.Index}) >= 0 {
		s.store.newest.Store(&s.meta)
	}
	return nil
}

// machine is the state machine. Its state, and so the content of a snapshot, is the index that it has applied last.
type machine struct {
	applied atomic.Uint64
}

func (m *machine) Apply(entry *raft.Log) any {
	m.applied.Store(entry.Index)
	return nil
}

func (m *machine) StoreConfiguration(index uint64, _ raft.Configuration) { m.applied.Store(index) }
func (m *machine) Snapshot() (raft.FSMSnapshot, error)                   { return m, nil }
func (m *machine) Persist(raft.SnapshotSink) error                       { return nil }
func (m *machine) Release()                                              {}

func (m *machine) Restore(snapshot io.ReadCloser) error {
	index, err := io.ReadAll(snapshot)
	m.applied.Store(uint64(numberOf(index)))
	return err
}
