package main

import (
	"encoding/json"
	"io"
	"log"
	"os"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

var voters = []uint64{1, 2, 3}

// A cluster has nodes without a network or a clock. It keeps every message that was sent.
type cluster struct {
	nodes    map[uint64]*raft.RawNode
	storages map[uint64]*raft.MemoryStorage
	sent     []*pb.Message
}

func newCluster() *cluster {
	c := &cluster{nodes: map[uint64]*raft.RawNode{}, storages: map[uint64]*raft.MemoryStorage{}}
	for _, id := range voters {
		c.storages[id] = raft.NewMemoryStorage()
		first := &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: voters}}
		must(c.storages[id].ApplySnapshot(&pb.Snapshot{Metadata: first}))
		must(c.storages[id].SetHardState(&pb.HardState{Term: first.Term, Commit: first.Index}))
		c.start(id)
	}
	return c
}

func (c *cluster) TraceEvent(event *raft.TracingEvent) {
	must(json.NewEncoder(os.Stdout).Encode(map[string]any{"tag": "trace", "event": event}))
}

// start starts a node from its storage.
func (c *cluster) start(id uint64) {
	node, err := raft.NewRawNode(&raft.Config{
		ID: id, Storage: c.storages[id], ElectionTick: 100, HeartbeatTick: 1, MaxSizePerMsg: 1 << 10, MaxInflightMsgs: 16,
		TraceLogger: c, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	must(err)
	c.nodes[id] = node
}

// settle runs the nodes until none has work left. Messages that do not arrive are lost.
func (c *cluster) settle(arrives func(*pb.Message) bool) {
	for isBusy := true; isBusy; {
		isBusy = false
		for _, id := range voters {
			if !c.nodes[id].HasReady() {
				continue
			}
			isBusy = true
			for _, message := range c.store(id) {
				c.sent = append(c.sent, proto.CloneOf(message))
				if arrives(message) {
					must(c.nodes[message.GetTo()].Step(message))
				}
			}
		}
	}
}

// store writes what a node has ready, and returns its messages.
func (c *cluster) store(id uint64) []*pb.Message {
	ready := c.nodes[id].Ready()
	if !raft.IsEmptySnap(ready.Snapshot) {
		must(c.storages[id].ApplySnapshot(ready.Snapshot))
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		must(c.storages[id].SetHardState(ready.HardState))
	}
	must(c.storages[id].Append(ready.Entries))
	c.nodes[id].Advance(ready)
	return ready.Messages
}

// deliver lets a message arrive late, or once more.
func (c *cluster) deliver(message *pb.Message) {
	must(c.nodes[message.GetTo()].Step(proto.CloneOf(message)))
	c.settle(all)
}

// compact replaces the committed entries of a node by a snapshot.
func (c *cluster) compact(id uint64) {
	index := c.nodes[id].Status().GetCommit()
	_, err := c.storages[id].CreateSnapshot(index, &pb.ConfState{Voters: voters}, nil)
	must(err)
	must(c.storages[id].Compact(index))
}

// findLast returns the last message of a type to a node.
func (c *cluster) findLast(kind pb.MessageType, to uint64, hasEntries bool) (found *pb.Message) {
	for _, message := range c.sent {
		if message.GetType() == kind && message.GetTo() == to && (len(message.Entries) > 0) == hasEntries {
			found = message
		}
	}
	return found
}

func all(*pb.Message) bool { return true }

// without cuts a node off.
func without(id uint64) func(*pb.Message) bool {
	return func(message *pb.Message) bool { return message.GetFrom() != id && message.GetTo() != id }
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
