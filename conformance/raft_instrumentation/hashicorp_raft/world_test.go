// The network, the disks and the state machine of the fault runs.

package recorder

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// network delays and loses messages, and has two sides that cannot reach each other.
//
// It works around two bugs of the library (findings_test.go): it lowers the commit index of an append to its last entry,
// and responds itself to a snapshot that the receiver does not need.
type network struct {
	mutex    sync.Mutex
	ports    map[raft.ServerID]*port
	cutOff   map[raft.ServerID]bool
	lossless bool
	bug      string // The bug that it does not work around.
}

func newNetwork(bug string) *network {
	return &network{ports: map[raft.ServerID]*port{}, cutOff: map[raft.ServerID]bool{}, lossless: oneIn(2), bug: bug}
}

func (n *network) move(id raft.ServerID) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.cutOff[id] = !n.cutOff[id]
}

func (n *network) heal() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	clear(n.cutOff)
}

func (n *network) listen(id raft.ServerID, disk *disk) *port {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	_, addresses := raft.NewInmemTransport(address(id))
	n.ports[id] = &port{addresses, n, id, disk, make(chan raft.RPC), make(chan struct{})}
	return n.ports[id]
}

// carry takes the time of one message, and returns the port at which it arrives, if any.
func (n *network) carry(from *port, to raft.ServerID) *port {
	if from.isClosed() {
		return nil
	}
	pause(30 * time.Millisecond)
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.cutOff[from.id] != n.cutOff[to] || !n.lossless && oneIn(12) {
		return nil
	}
	return n.ports[to]
}

// port is the transport of one process.
type port struct {
	raft.Transport
	network  *network
	id       raft.ServerID
	disk     *disk
	requests chan raft.RPC
	closed   chan struct{}
}

func (p *port) close() { close(p.closed) }

func (p *port) isClosed() bool {
	select {
	case <-p.closed:
		return true
	default:
		return false
	}
}

func call[Response any](from *port, to raft.ServerID, request any, response *Response, data io.Reader) error {
	if peer := from.network.carry(from, to); peer != nil {
		if snapshot, ok := request.(*raft.InstallSnapshotRequest); ok && peer.network.bug != "old_snapshot_installed" &&
			peer.disk.covers(snapshot.LastLogIndex, snapshot.LastLogTerm) {
			*any(response).(*raft.InstallSnapshotResponse) = raft.InstallSnapshotResponse{Term: snapshot.Term, Success: true}
			return nil
		}
		responses := make(chan raft.RPCResponse, 1)
		select {
		case peer.requests <- raft.RPC{Command: request, Reader: data, RespChan: responses}:
			if result := <-responses; result.Error == nil && from.network.carry(peer, from.id) == from {
				*response = *result.Response.(*Response)
				return nil
			}
		case <-peer.closed:
		}
	}
	pause(200 * time.Millisecond)
	return errors.New("no response")
}

func (p *port) Consumer() <-chan raft.RPC { return p.requests }

func (p *port) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (p *port) AppendEntries(to raft.ServerID, _ raft.ServerAddress, request *raft.AppendEntriesRequest,
	response *raft.AppendEntriesResponse) error {
	sent := *request
	if p.network.bug != "commit_beyond_append" {
		sent.LeaderCommitIndex = min(sent.LeaderCommitIndex, sent.PrevLogEntry+uint64(len(sent.Entries)))
	}
	return call(p, to, &sent, response, nil)
}

func (p *port) RequestVote(to raft.ServerID, _ raft.ServerAddress, request *raft.RequestVoteRequest,
	response *raft.RequestVoteResponse) error {
	return call(p, to, request, response, nil)
}

func (p *port) RequestPreVote(to raft.ServerID, _ raft.ServerAddress, request *raft.RequestPreVoteRequest,
	response *raft.RequestPreVoteResponse) error {
	return call(p, to, request, response, nil)
}

func (p *port) InstallSnapshot(to raft.ServerID, _ raft.ServerAddress, request *raft.InstallSnapshotRequest,
	response *raft.InstallSnapshotResponse, data io.Reader) error {
	return call(p, to, request, response, data)
}

func (p *port) TimeoutNow(to raft.ServerID, _ raft.ServerAddress, request *raft.TimeoutNowRequest,
	response *raft.TimeoutNowResponse) error {
	return call(p, to, request, response, nil)
}

// disk is all three stores of a node. A write returns some time after it is durable.
type disk struct {
	*raft.InmemCommitTrackingStore
	monotonic bool
	mutex     sync.Mutex
	snapshots []*snapshotFile // The newest is first, as in the library's FileSnapshotStore.
}

func newDisk(monotonic bool) *disk {
	return &disk{InmemCommitTrackingStore: raft.NewInmemCommitTrackingStore(), monotonic: monotonic}
}

func (d *disk) clone() *disk {
	clone := newDisk(d.monotonic)
	for index := range must(d.LastIndex()) + 1 {
		if entry := new(raft.Log); d.GetLog(index, entry) == nil {
			clone.InmemStore.StoreLog(entry)
		}
	}
	for _, key := range [][]byte{[]byte(keyTerm), []byte(keyVoteTerm)} {
		clone.InmemStore.SetUint64(key, must(d.GetUint64(key)))
	}
	candidate, _ := d.Get([]byte(keyCandidate))
	clone.InmemStore.Set([]byte(keyCandidate), candidate)
	clone.StageCommitIndex(must(d.GetCommitIndex()))
	d.mutex.Lock()
	defer d.mutex.Unlock()
	clone.snapshots = slices.Clone(d.snapshots)
	return clone
}

// covers reports whether the disk has this committed entry, in its log or in a snapshot.
func (d *disk) covers(index, term uint64) bool {
	var entry raft.Log
	return index <= must(newestSnapshot(d)).Index || d.GetLog(index, &entry) == nil && entry.Term == term
}

func slowly(err error) error {
	pause(8 * time.Millisecond)
	return err
}

func (d *disk) StoreLogs(logs []*raft.Log) error     { return slowly(d.InmemStore.StoreLogs(logs)) }
func (d *disk) Set(key, value []byte) error          { return slowly(d.InmemStore.Set(key, value)) }
func (d *disk) SetUint64(key []byte, n uint64) error { return slowly(d.InmemStore.SetUint64(key, n)) }
func (d *disk) IsMonotonic() bool                    { return d.monotonic }

// DeleteRange avoids index 0, from which InmemStore would compute a last index of 2^64 - 1.
func (d *disk) DeleteRange(first, last uint64) error {
	return slowly(d.InmemStore.DeleteRange(max(first, 1), last))
}

func (d *disk) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &snapshotFile{disk: d, meta: raft.SnapshotMeta{Version: version, ID: fmt.Sprint(index), Index: index, Term: term,
		Configuration: configuration, ConfigurationIndex: configurationIndex}}, nil
}

func (d *disk) List() (all []*raft.SnapshotMeta, _ error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for _, file := range d.snapshots {
		all = append(all, &file.meta)
	}
	return all, nil
}

func (d *disk) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	file := d.snapshots[slices.IndexFunc(d.snapshots, func(file *snapshotFile) bool { return file.meta.ID == id })]
	return &file.meta, io.NopCloser(bytes.NewReader(file.Bytes())), nil
}

type snapshotFile struct {
	bytes.Buffer
	disk *disk
	meta raft.SnapshotMeta
}

func (f *snapshotFile) ID() string    { return f.meta.ID }
func (f *snapshotFile) Cancel() error { return nil }

func (f *snapshotFile) Close() error {
	f.meta.Size = int64(f.Len())
	f.disk.mutex.Lock()
	f.disk.snapshots = append(f.disk.snapshots, f)
	slices.SortFunc(f.disk.snapshots, func(a, b *snapshotFile) int { return cmp.Compare(b.meta.Index, a.meta.Index) })
	f.disk.mutex.Unlock()
	return slowly(nil)
}

// machine holds nothing but the index of its last command.
type machine struct{ applied atomic.Uint64 }

func (m *machine) AppliedAtStart() uint64 { return m.applied.Load() }

func (m *machine) Apply(entry *raft.Log) any {
	m.applied.Store(entry.Index)
	return slowly(nil)
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) { return state(m.applied.Load()), nil }

func (m *machine) Restore(source io.ReadCloser) error {
	var applied uint64
	_, err := fmt.Fscan(source, &applied)
	m.applied.Store(applied)
	return slowly(err)
}

type batches struct{ *machine }

func (b batches) ApplyBatch(logs []*raft.Log) []any {
	b.Apply(logs[len(logs)-1])
	return make([]any, len(logs))
}

type state uint64

func (s state) Release() {}

func (s state) Persist(sink raft.SnapshotSink) error {
	_, err := fmt.Fprint(sink, uint64(s))
	return err
}
