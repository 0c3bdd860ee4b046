// Access to the unexported fields of go.etcd.io/raft, by reflection. The library stays unmodified, but the explorer
// must read a node's whole state, copy a node, and fire its timeouts without counting ticks.

package main

import (
	"fmt"
	"reflect"
	"unsafe"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// Unexported fields are read for an observation, and written only where the clock is an input.

func fieldOf(value reflect.Value, name string) reflect.Value {
	field := value.FieldByName(name)
	if !field.IsValid() {
		exitOn(fmt.Errorf("expected the field %s in the library's type %s", name, value.Type()))
	}
	return reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem()
}

// valueOf reads a field that only tells states apart. A fork may lack it, and then it is no part of its state.
func valueOf[T any](owner reflect.Value, name string) (value T) {
	if owner.FieldByName(name).IsValid() {
		return fieldOf(owner, name).Interface().(T)
	}
	return value
}

// numberOf is valueOf for unsigned numbers, some of which have private types.
func numberOf(owner reflect.Value, name string) uint64 {
	if field := owner.FieldByName(name); field.IsValid() {
		return field.Uint()
	}
	return 0
}

// private returns a pointer to an unexported field of a struct.
func private[T any](owner any, name string) *T {
	return fieldOf(reflect.ValueOf(owner).Elem(), name).Addr().Interface().(*T)
}

func raftOf(node *raft.RawNode) reflect.Value {
	return fieldOf(reflect.ValueOf(node).Elem(), "raft").Elem()
}

func trackerOf(node *raft.RawNode) *tracker.ProgressTracker {
	return fieldOf(raftOf(node), "trk").Addr().Interface().(*tracker.ProgressTracker)
}

// snapshotIndexOf avoids the storage's method Snapshot, which makes a deep copy.
func snapshotIndexOf(storage *raft.MemoryStorage) uint64 {
	return (*private[Snapshot](storage, "snapshot")).GetMetadata().GetIndex()
}

// stepLocally gives the node a local message of its own clock, which RawNode would reject.
func stepLocally(node *raft.RawNode, message Message) error {
	return raftOf(node).Addr().Interface().(interface{ Step(Message) error }).Step(message)
}

type unstable struct{ reflect.Value }

func logOf(node *raft.RawNode) reflect.Value { return fieldOf(raftOf(node), "raftLog").Elem() }

func unstableOf(node *raft.RawNode) unstable { return unstable{fieldOf(logOf(node), "unstable")} }

func (u unstable) entries() []Entry { return fieldOf(u.Value, "entries").Interface().([]Entry) }

func (u unstable) offset() uint64 { return fieldOf(u.Value, "offset").Uint() }

func (u unstable) snapshot() *pb.Snapshot {
	return fieldOf(u.Value, "snapshot").Interface().(*pb.Snapshot)
}

func (u unstable) snapshotIndex() uint64 {
	if u.snapshot() == nil {
		return 0
	}
	return u.snapshot().GetMetadata().GetIndex()
}

// normalise forgets the time that has passed, as conformance/systems/raft/model/canonical.py does: timeouts are events. Only a follower's
// lease looks at the time since it has heard of its leader.
func (m *member) normalise() {
	if m.setup.LongRun {
		return
	}
	r := raftOf(m.node)
	fieldOf(r, "randomizedElectionTimeout").SetInt(electionTick)
	fieldOf(r, "heartbeatElapsed").SetInt(0)
	if m.setup.UncommittedBytes == 0 {
		fieldOf(r, "uncommittedSize").SetUint(0)
	}
	if m.setup.ApplyBytes+m.setup.PageBytes+m.setup.WindowBytes == 0 {
		fieldOf(logOf(m.node), "applyingEntsSize").SetUint(0)
	}
	status := m.node.BasicStatus()
	if !m.setup.CheckQuorum || status.Lead == raft.None || status.RaftState == raft.StateLeader {
		fieldOf(r, "electionElapsed").SetInt(0)
	}
}

// boundMethod is what a method value is in memory: code, and the receiver.
type boundMethod struct {
	code     uintptr
	receiver unsafe.Pointer
}

// rebindTick points a copied node's tick function at the copy. It is a method value, so it still refers to the
// original.
func rebindTick(node *raft.RawNode) {
	r := raftOf(node)
	tick := (**boundMethod)(fieldOf(r, "tick").Addr().UnsafePointer())
	*tick = &boundMethod{(*tick).code, r.Addr().UnsafePointer()}
}
