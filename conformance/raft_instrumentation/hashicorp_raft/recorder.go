// Package recorder writes what a node of hashicorp/raft does as a trace that `kubeproof check` reads.
//
// Call recorder.NewRaft instead of raft.NewRaft. The library stays unmodified.
package recorder

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// NewRaft is raft.NewRaft for a node that writes its trace to out.
//
// Each line is one call of Write. The writer must not buffer, and must append to the trace of the node's earlier starts.
func NewRaft(out io.Writer, config *raft.Config, fsm raft.FSM, logs raft.LogStore, stable raft.StableStore,
	snapshots raft.SnapshotStore, transport raft.Transport) (*raft.Raft, error) {
	if err := raft.ValidateConfig(config); err != nil {
		return nil, err
	}
	r := &recorder{out: out, id: config.LocalID, ids: map[string]raft.ServerID{}, observing: make(chan struct{})}
	defer close(r.observing)
	if err := r.start(fsm, logs, stable, snapshots, transport); err != nil {
		return nil, fmt.Errorf("cannot record the start of %s: %w", r.id, err)
	}
	opened := &snapshotStore{SnapshotStore: snapshots}
	node, err := raft.NewRaft(config, wrapFSM(fsm, opened, r), wrapLogs(logs, snapshots, r),
		&stableStore{StableStore: stable, recorder: r}, opened, transport)
	if err != nil {
		return nil, err
	}
	r.mutex.Lock()
	r.node = node
	r.mutex.Unlock()
	// A filter runs in the goroutine that makes the change. A channel would deliver the change too late.
	node.RegisterObserver(raft.NewObserver(nil, false, r.observe))
	return node, nil
}

// KeptFSM is an FSM that keeps its state across restarts, and relies on getting no entry twice.
type KeptFSM interface {
	// AppliedAtStart returns the index of the last entry that the FSM holds before the node starts.
	AppliedAtStart() uint64
}

type fields = map[string]any

// recorder writes the facts of one node, from one start to its end.
type recorder struct {
	out       io.Writer
	id        raft.ServerID
	observing chan struct{} // Closed once the observer is registered.

	mutex   sync.Mutex // Guards the rest. It is never held while a store or the FSM runs.
	node    *raft.Raft
	ids     map[string]raft.ServerID // The library stores a vote as the candidate's address.
	term    uint64
	commit  uint64
	applied uint64
	base    uint64 // The index of the newest snapshot in the trace.
	writes  uint64 // The number of the last write that has started.
	err     error
}

// start records what the stores hold.
func (r *recorder) start(fsm raft.FSM, logs raft.LogStore, stable raft.StableStore, snapshots raft.SnapshotStore,
	transport raft.Transport) error {
	snapshot, err := newestSnapshot(snapshots)
	if err != nil {
		return err
	}
	stored, err := entriesAfter(snapshot, logs)
	if err != nil {
		return err
	}
	term, candidate, err := termAndVote(stable)
	if err != nil {
		return err
	}
	servers := append([]raft.Server{}, snapshot.Configuration.Servers...)
	for _, entry := range stored {
		if entry.Type == raft.LogConfiguration {
			servers = append(servers, raft.DecodeConfiguration(entry.Data).Servers...)
		}
	}
	for _, server := range append(servers, raft.Server{ID: r.id, Address: transport.LocalAddr()}) {
		r.ids[string(transport.EncodePeer(server.ID, server.Address))] = server.ID
	}
	r.term, r.base = term, snapshot.Index

	fact := membership(snapshot.Configuration)
	fact["term"], fact["base"], fact["base_term"], fact["entries"] = term, snapshot.Index, snapshot.Term, entries(stored)
	if len(candidate) > 0 {
		fact["vote"] = r.candidate(candidate)
	}
	if kept, ok := fsm.(KeptFSM); ok {
		fact["applied"] = kept.AppliedAtStart()
	}
	r.writeLine(fields{"kubeproof": "raft-facts", "version": 1, "source": "hashicorp/raft"})
	r.writeFact("start", fact)
	return r.err
}

var roles = map[raft.RaftState]string{raft.Follower: "follower", raft.Candidate: "candidate", raft.Leader: "leader"}

func (r *recorder) observe(observation *raft.Observation) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	switch data := observation.Data.(type) {
	case raft.RequestVoteRequest:
		if len(data.ID) > 0 {
			r.ids[string(data.Addr)] = raft.ServerID(data.ID)
		}
	case raft.RaftState:
		if role, ok := roles[data]; ok {
			r.writeFact("role", fields{"role": role})
		}
	}
	return false
}

// candidate returns the id for a stored vote, or "?" if its address is no longer known.
func (r *recorder) candidate(address []byte) raft.ServerID {
	if id, ok := r.ids[string(address)]; ok {
		return id
	}
	return "?"
}

// noWrite stands for a write that the trace does not need.
const noWrite = uint64(0)

// startWrite records a write that is about to start, and returns its number. It needs the mutex.
func (r *recorder) startWrite(name string, fact fields) uint64 {
	r.writes++
	fact["write"] = r.writes
	r.writeFact(name, fact)
	return r.writes
}

// endWrite records the outcome of a write, and returns its error.
func (r *recorder) endWrite(write uint64, err error) error {
	if write == noWrite {
		return err
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if err == nil {
		r.writeFact("stored", fields{"writes": []uint64{write}})
	} else {
		r.writeFact("failed", fields{"write": write})
	}
	return err
}

// writeFact needs the mutex. The library has no hook for the commit index, so each fact looks at that first.
func (r *recorder) writeFact(name string, fact fields) {
	if r.node != nil {
		if commit := r.node.CommitIndex(); commit > r.commit {
			r.commit = commit
			r.writeFact("commit", fields{"index": commit})
		}
	}
	fact["node"], fact["fact"], fact["time"] = r.id, name, time.Now().UnixMicro()
	r.writeLine(fact)
}

// writeLine stops at the first error, and lets the node go on: a trace with a hole would be misjudged.
func (r *recorder) writeLine(value fields) {
	if r.err != nil {
		return
	}
	var line []byte
	if line, r.err = json.Marshal(value); r.err == nil {
		_, r.err = r.out.Write(append(line, '\n'))
	}
	if r.err != nil {
		log.Printf("the Raft trace of %s ends here: %v", r.id, r.err)
	}
}

func membership(configuration raft.Configuration) fields {
	voters, learners := []raft.ServerID{}, []raft.ServerID{}
	for _, server := range configuration.Servers {
		if server.Suffrage == raft.Voter {
			voters = append(voters, server.ID)
		} else {
			learners = append(learners, server.ID)
		}
	}
	return fields{"voters": voters, "learners": learners}
}

func entries(logs []*raft.Log) []fields {
	described := make([]fields, len(logs))
	for i, entry := range logs {
		described[i] = fields{"term": entry.Term, "data": digest(entry)}
		if entry.Type == raft.LogConfiguration {
			described[i]["config"] = membership(raft.DecodeConfiguration(entry.Data))
		}
	}
	return described
}

// digest stands for a command, which may be large or secret. It is empty for the library's own entries.
func digest(entry *raft.Log) string {
	if entry.Type != raft.LogCommand {
		return ""
	}
	sum := sha256.Sum256(entry.Data)
	return hex.EncodeToString(sum[:8])
}
