// Fault runs of a recorded cluster, in the simulated time of testing/synctest, which only a test can use.

//go:debug randseednop=0
package recorder

import (
	"flag"
	"fmt"
	"io"
	"math/rand"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

const rounds = 40

// TestFaultRuns writes a trace for each seed. Its arguments are FOLDER FIRST_SEED LAST_SEED [BUG].
func TestFaultRuns(t *testing.T) {
	if flag.NArg() < 3 {
		t.Skip("needs the arguments FOLDER FIRST_SEED LAST_SEED [BUG]")
	}
	runtime.GOMAXPROCS(1) // One thread leaves less to chance.
	first, last := must(strconv.ParseInt(flag.Arg(1), 10, 64)), must(strconv.ParseInt(flag.Arg(2), 10, 64))
	for seed := first; seed <= last; seed++ {
		trace := must(os.Create(filepath.Join(flag.Arg(0), fmt.Sprint(seed, ".ndjson"))))
		must(fmt.Fprintln(trace, `{"kubeproof":"raft-facts","version":1,"ordered":true}`))
		rand.Seed(seed) // The library draws its timeouts from the global generator, and the faults share it.
		synctest.Test(t, func(*testing.T) { newCluster(trace, flag.Arg(3)).run() })
		trace.Close()
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func oneIn(count int) bool { return rand.Intn(count) == 0 }

func pause(longest time.Duration) { time.Sleep(1 + time.Duration(rand.Int63n(int64(longest)))) }

var ids = []raft.ServerID{"a", "b", "c", "d", "e"}

// Addresses differ from ids, as they do in production.
func address(id raft.ServerID) raft.ServerAddress { return raft.ServerAddress(id + ":8300") }

type cluster struct {
	trace     io.Writer
	bug       string
	config    raft.Config
	batching  bool
	monotonic bool
	network   *network
	processes map[raft.ServerID]*process
}

// process is a node from a start to a crash.
type process struct {
	*raft.Raft
	trace   io.Writer
	disk    *disk
	machine *machine
	port    *port
}

func (p *process) Write(line []byte) (int, error) {
	if p.port.isClosed() {
		return len(line), nil
	}
	return p.trace.Write(line)
}

func newCluster(trace io.Writer, bug string) *cluster {
	config := *raft.DefaultConfig()
	config.LogOutput, config.LogLevel, config.ShutdownOnRemove = io.Discard, "off", false
	config.CommitTimeout, config.MaxAppendEntries = 300*time.Millisecond, 1+rand.Intn(8)
	config.TrailingLogs = uint64(rand.Intn(12))
	config.PreVoteDisabled, config.RestoreCommittedLogs = oneIn(2), oneIn(8) || bug == "membership_forgotten"
	return &cluster{trace, bug, config, oneIn(2), oneIn(2), newNetwork(bug), map[raft.ServerID]*process{}}
}

func (c *cluster) run() {
	for _, id := range ids {
		c.start(id, newDisk(c.monotonic), &machine{})
	}
	for _, id := range ids[:1+rand.Intn(3)] {
		c.processes[id].BootstrapCluster(voters(ids[:3]...)).Error()
	}
	for round := range rounds {
		pause(800 * time.Millisecond)
		target := ids[rand.Intn(len(ids))]
		var leader *process
		for _, id := range ids {
			if p := c.processes[id]; p.State() == raft.Leader {
				leader = p
				for command := range 1 + rand.Intn(2) {
					p.Apply(fmt.Append(nil, id, round, command), time.Millisecond)
				}
				if oneIn(3) {
					target = id
				}
			}
		}
		pause(50 * time.Millisecond)
		c.disturb(target, leader)
	}
	for _, id := range ids {
		c.processes[id].port.close()
	}
	for _, id := range ids {
		c.processes[id].Shutdown().Error()
	}
	time.Sleep(time.Minute) // Goroutines of the library end only when their timers fire.
}

func (c *cluster) disturb(target raft.ServerID, leader *process) {
	switch fault := rand.Intn(16); {
	case fault < 2:
		c.network.move(target)
	case fault < 4:
		c.network.heal()
	case fault < 7:
		c.restart(target)
	case fault < 10:
		go c.processes[target].Snapshot()
	case leader == nil:
	case fault == 10:
		leader.LeadershipTransfer()
	case c.config.RestoreCommittedLogs && c.bug != "membership_forgotten": // The library would forget the change.
	case fault == 11:
		leader.AddNonvoter(target, address(target), 0, time.Millisecond)
	case fault == 12 && oneIn(2):
		leader.DemoteVoter(target, 0, time.Millisecond)
	case fault == 12:
		leader.RemoveServer(target, 0, time.Millisecond)
	case fault < 15:
		leader.AddVoter(target, address(target), 0, time.Millisecond)
	}
}

// restart kills a process, perhaps between a write and its fact. What the process does afterwards reaches nobody.
func (c *cluster) restart(id raft.ServerID) {
	old := c.processes[id]
	old.port.close()
	disk, state := old.disk.clone(), &machine{}
	switch last := must(disk.LastIndex()); c.bug {
	case "", "commit_beyond_append", "old_snapshot_installed", "membership_forgotten":
	case "vote_forgotten":
		disk.InmemStore.SetUint64([]byte(keyVoteTerm), 0)
	case "entries_lost":
		if last > 3 {
			disk.InmemStore.DeleteRange(last-2, last)
		}
	case "replayed_into_kept_state":
		state.applied.Store(old.machine.applied.Load())
	default:
		panic("unknown bug " + c.bug)
	}
	old.Shutdown().Error()
	pause(time.Second)
	c.start(id, disk, state)
}

func (c *cluster) start(id raft.ServerID, disk *disk, state *machine) {
	p := &process{trace: c.trace, disk: disk, machine: state, port: c.network.listen(id, disk)}
	config := c.config
	config.LocalID = id
	var fsm raft.FSM = state
	if c.batching {
		fsm = batches{state}
	}
	p.Raft = must(NewRaft(p, &config, fsm, disk, disk, disk, p.port))
	c.processes[id] = p
}
