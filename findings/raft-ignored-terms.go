// Shows the bugs of raft-ignored-terms.md in go.etcd.io/raft v3.7.0, with real timers. In a folder of its own:
//
//	go mod init ignored && go get go.etcd.io/raft/v3@v3.7.0 && go run -mod=mod .
package main

import (
	"fmt"
	"io"
	"log"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const tick, absence, patience = 20 * time.Millisecond, 10 * time.Second, 30 * time.Second

type member struct {
	*raft.RawNode
	storage *raft.MemoryStorage
}

type cluster map[uint64]member

func (c cluster) start(id uint64, preVote bool) {
	storage := raft.NewMemoryStorage()
	node, _ := raft.NewRawNode(&raft.Config{
		ID: id, ElectionTick: 10, HeartbeatTick: 1, Storage: storage, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
		PreVote: preVote, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	c[id] = member{node, storage}
}

// run lets time pass. Only the `connected` members reach each other.
func (c cluster) run(duration time.Duration, connected ...uint64) {
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(tick) {
		for id, m := range c {
			m.Tick()
			ready := m.Ready()
			m.storage.Append(ready.Entries)
			for _, entry := range ready.CommittedEntries {
				var change pb.ConfChange
				if entry.GetType() == pb.EntryConfChange && proto.Unmarshal(entry.Data, &change) == nil {
					m.ApplyConfChange(&change)
				}
			}
			m.Advance(ready)
			for _, message := range ready.Messages {
				if slices.Contains(connected, id) && slices.Contains(connected, message.GetTo()) {
					c[message.GetTo()].Step(message)
				}
			}
		}
	}
}

func commits(preVote bool, leader uint64) bool {
	c := cluster{}
	for id := uint64(1); id <= 3; id++ {
		c.start(id, preVote)
		c[id].Bootstrap([]raft.Peer{{ID: 1}, {ID: 2}, {ID: 3}})
	}
	c.run(3 * tick) // They apply the first membership.
	c[1].Campaign()
	c.run(time.Second, 1, 2, 3)
	c.start(4, preVote)
	c[1].ProposeConfChange(&pb.ConfChange{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(uint64(4))})
	c.run(time.Second, 1, 2, 4)
	c[1].ProposeConfChange(&pb.ConfChange{Type: pb.ConfChangeRemoveNode.Enum(), NodeId: new(uint64(2))})
	c.run(time.Second, 1, 2, 4)
	c[1].TransferLeader(leader)
	c.run(absence, 1, 4)
	delete(c, 1)
	delete(c, 2)
	c.run(patience, 3, 4)
	before := c[4].Status().GetCommit()
	c[4].Propose([]byte("x"))
	c.run(time.Second, 3, 4)
	for id, m := range c {
		fmt.Printf("  member %d is a %v in term %d\n", id, m.Status().RaftState, m.Status().GetTerm())
	}
	return c[4].Status().GetCommit() > before
}

func main() {
	for _, leader := range []uint64{1, 4} {
		fmt.Printf("member %d led last, control with PreVote: a command is committed: %t\n", leader, commits(true, leader))
		fmt.Printf("member %d led last, without PreVote: a command is committed: %t\n", leader, commits(false, leader))
	}
}
