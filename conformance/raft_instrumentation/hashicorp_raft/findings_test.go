// The bugs of hashicorp/raft that fault runs have found (findings/hashicorp-raft-recorded.md), each on one node
// and without the recorder. A test fails once the library is fixed.

package recorder

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// follower is node "a" of a cluster whose other nodes are played by a test.
type follower struct {
	*raft.Raft
	disk    *disk
	machine *machine
	leader  *raft.InmemTransport
}

func voters(ids ...raft.ServerID) (configuration raft.Configuration) {
	for _, id := range ids {
		configuration.Servers = append(configuration.Servers, raft.Server{ID: id, Address: address(id)})
	}
	return configuration
}

func startFollower(t *testing.T, disk *disk, restoresCommittedLogs bool) follower {
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput, config.RestoreCommittedLogs = "a", io.Discard, restoresCommittedLogs
	_, own := raft.NewInmemTransport(address("a"))
	_, leader := raft.NewInmemTransport(address("b"))
	leader.Connect(address("a"), own)
	state := &machine{}
	node := must(raft.NewRaft(config, state, disk, disk, disk, own))
	t.Cleanup(func() { node.Shutdown().Error() })
	return follower{node, disk, state, leader}
}

var header = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}

// accept hands over entries, and waits until the committed ones are applied.
func (f follower) accept(t *testing.T, term, previousTerm, commit uint64, entries ...*raft.Log) {
	request := raft.AppendEntriesRequest{RPCHeader: header, Term: term, PrevLogEntry: entries[0].Index - 1,
		PrevLogTerm: previousTerm, LeaderCommitIndex: commit, Entries: entries}
	var response raft.AppendEntriesResponse
	if err := f.leader.AppendEntries("a", address("a"), &request, &response); err != nil || !response.Success {
		t.Fatalf("the entries were rejected: %v", err)
	}
	time.Sleep(100 * time.Millisecond)
}

// install hands over a snapshot of entry 1 of term 1, with the voters a, b and c.
func (f follower) install(t *testing.T) {
	request := raft.InstallSnapshotRequest{RPCHeader: header, SnapshotVersion: 1, Term: 1, LastLogIndex: 1, LastLogTerm: 1,
		Configuration: raft.EncodeConfiguration(voters("a", "b", "c")), ConfigurationIndex: 1, Size: 1}
	var response raft.InstallSnapshotResponse
	if err := f.leader.InstallSnapshot("a", address("a"), &request, &response, strings.NewReader("1")); err != nil {
		t.Fatal(err)
	}
}

func TestAFollowerAppliesAnEntryThatItsLeaderDoesNotHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startFollower(t, newDisk(false), false)
		shared := &raft.Log{Index: 1, Term: 1}
		f.accept(t, 1, 0, 0, shared, &raft.Log{Index: 2, Term: 1})
		// The leader of term 2 has committed an entry 2 of its own, but this batch ends before it.
		f.accept(t, 2, 0, 2, shared)
		if applied := f.machine.applied.Load(); applied != 2 {
			t.Errorf("the follower has applied the entries up to %d", applied)
		}
	})
}

func TestARestartForgetsACommittedMembership(t *testing.T) {
	for restores, expected := range map[bool]int{false: 4, true: 3} {
		synctest.Test(t, func(t *testing.T) {
			f := startFollower(t, newDisk(false), restores)
			f.install(t)
			four := raft.EncodeConfiguration(voters("a", "b", "c", "d"))
			f.accept(t, 1, 1, 2, &raft.Log{Index: 2, Term: 1, Type: raft.LogConfiguration, Data: four})
			f.Shutdown().Error()
			restarted := startFollower(t, f.disk, restores)
			if servers := restarted.GetConfiguration().Configuration().Servers; len(servers) != expected {
				t.Errorf("with RestoreCommittedLogs=%v the servers are %v", restores, servers)
			}
			time.Sleep(100 * time.Millisecond)
		})
	}
}

func TestARepeatedSnapshotDeletesCommittedEntries(t *testing.T) {
	for monotonic, expected := range map[bool]uint64{false: 2, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			f := startFollower(t, newDisk(monotonic), false)
			f.install(t)
			f.accept(t, 1, 1, 2, &raft.Log{Index: 2, Term: 1})
			f.install(t)
			if last := must(f.disk.LastIndex()); last != expected {
				t.Errorf("with IsMonotonic=%v the store ends at entry %d", monotonic, last)
			}
		})
	}
}
