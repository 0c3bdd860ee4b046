// Shows the bug of raft-ignored-candidate.md in go.etcd.io/raft v3.7.0, with real timers. In a folder of its own:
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
		PreVote: preVote, CheckQuorum: true, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	c[id] = member{node, storage}
}

// run lets time pass. Only the `connected` members reach each other. It returns whether one of them is leader then.
func (c cluster) run(duration time.Duration, connected ...uint64) bool {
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
	return slices.ContainsFunc(connected, func(id uint64) bool { return c[id].Status().RaftState == raft.StateLeader })
}

func elects(preVote bool) bool {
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
	c.run(absence, 1, 2, 4)
	delete(c, 1)
	delete(c, 2)
	isElected := c.run(patience, 3, 4)
	for id, m := range c {
		fmt.Printf("  member %d is in term %d, and has the voters %v\n", id, m.Status().GetTerm(), m.Status().Config.Voters)
	}
	return isElected
}

func main() {
	fmt.Println("control, with PreVote: a leader is elected:", elects(true))
	fmt.Println("without PreVote: a leader is elected:", elects(false))
}
