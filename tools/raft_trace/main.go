// Records the trace of go.etcd.io/raft that covers the specification `raft`:
//
//	go run -tags with_tla . | gzip -n > ../../traces/specifications/raft/three-nodes.ndjson.gz
//
// The script chooses every event, so the trace is always the same, and the edits in raft.yaml keep their lines.
package main

import pb "go.etcd.io/raft/v3/raftpb"

func main() {
	c := newCluster()

	// Node 1 is elected, and commits an entry. Node 3 gets it again, before and after a heartbeat commits it.
	must(c.nodes[1].Campaign())
	c.settle(func(m *pb.Message) bool { return m.GetTo() != 3 || m.GetType() != pb.MsgApp || len(m.Entries) > 0 })
	c.deliver(c.findLast(pb.MsgApp, 3, true))
	c.nodes[1].Tick()
	c.settle(all)
	c.deliver(c.findLast(pb.MsgApp, 3, true))

	// Node 3 misses an entry, and campaigns in vain. Node 1 appends another that nobody gets.
	must(c.nodes[1].Propose([]byte("a")))
	c.settle(without(3))
	must(c.nodes[1].Propose([]byte("b")))
	c.settle(without(1))
	must(c.nodes[3].Campaign())
	c.settle(without(1))

	// Node 2 is elected, and replaces that entry.
	must(c.nodes[2].Campaign())
	c.settle(without(1))
	c.nodes[2].Tick()
	c.settle(all)

	// Node 3 restarts, and needs a snapshot, which it gets twice.
	c.start(3)
	must(c.nodes[2].Propose([]byte("c")))
	c.settle(without(3))
	c.compact(2)
	c.nodes[2].Tick()
	c.settle(all)
	c.deliver(c.findLast(pb.MsgSnap, 3, false))

	// Node 3 gets a snapshot after an append with the same entry.
	must(c.nodes[2].Propose([]byte("d")))
	c.settle(without(3))
	late := c.findLast(pb.MsgApp, 3, true)
	c.compact(2)
	c.nodes[2].ReportUnreachable(3)
	c.nodes[2].Tick()
	c.settle(func(m *pb.Message) bool { return m.GetType() != pb.MsgSnap })
	snapshot := c.findLast(pb.MsgSnap, 3, false)
	must(c.nodes[3].Step(late))
	c.settle(without(3))
	c.deliver(snapshot)
}
