// The options with which kubeproof starts a member of hashicorp/raft, and the library's configuration and first
// membership that follow from them.

package main

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// The library draws each timeout at random, between its value and twice that. These durations are so far apart that the
// order of timers never depends on chance, even after hundreds of steps.
const (
	// After a yield, the library's main goroutine has done all that it can.
	yieldToMain = time.Microsecond
	// After this one, the goroutines that replicate have, too.
	yieldToAll = time.Millisecond
	// After this one, the main goroutine has also stored the entries that a response has made it append. It is no multiple
	// of the time of a write, since timers that are due together fire in a random order.
	yieldToWrites = 10*yieldToAll + yieldToAll/3
	// A step takes this long.
	stepTime = 100 * time.Millisecond
	// A leader waits for up to 10.24 seconds before it repeats a failed request (replication.go).
	backoffTime = 11 * time.Second
	// A member that needs longer to shut down is blocked.
	shutdownTime = time.Minute
	// A leader that has sent nothing for this long sends its commit index.
	commitTimeout   = 20 * time.Minute
	electionTimeout = 2000 * time.Hour
	never           = 100 * 365 * 24 * time.Hour
)

// options are the library's own, and the settings of the system `raft` under their names there.
type options struct {
	TrailingLogs         uint64 `json:"trailing_logs"`
	MaxAppendEntries     int    `json:"max_append_entries"`
	MonotonicLog         bool   `json:"monotonic_log"`
	BatchApply           bool   `json:"batch_apply"`
	Pipeline             bool   `json:"pipeline"`
	RestoreCommittedLogs bool   `json:"restore_committed_logs"`
	FollowersCompact     bool   `json:"followers_compact"`
	FailingRequests      bool   `json:"failing_requests"`
	VoteNotStored        bool   `json:"vote_not_stored"`

	// The node runs by its clock, offers every call that an application can make, and does not tell its state.
	LongRun bool `json:"long_run"`

	// A budget above 0 makes the node offer its event; the harness counts how often it happens.
	Changes     int `json:"changes"`
	Compactions int `json:"compactions"`
	Transfers   int `json:"transfers"`

	Learners          int  `json:"learners"`
	Spares            int  `json:"spares"`
	Candidates        int  `json:"candidates"`
	Fragile           int  `json:"fragile"`
	Elected           bool `json:"elected"`
	PreVote           bool `json:"pre_vote"`
	CheckQuorum       bool `json:"check_quorum"`
	StepDownOnRemoval bool `json:"step_down_on_removal"`
	Add               bool `json:"add"`
	AddLearner        bool `json:"add_learner"`
	Promote           bool `json:"promote"`
	Demote            bool `json:"demote"`
	Remove            bool `json:"remove"`
	RemoveTwo         bool `json:"remove_two"`
	RemoveLeader      bool `json:"remove_leader"`
}

var defaults = options{MaxAppendEntries: raft.DefaultConfig().MaxAppendEntries}

// declareOptions returns the defaults of those that this version of the library has.
func declareOptions() (declared map[string]any) {
	text, err := json.Marshal(defaults)
	must(err)
	must(json.Unmarshal(text, &declared))
	if !restoreCommittedLogs(&raft.Config{}).IsValid() {
		delete(declared, "restore_committed_logs")
	}
	return declared
}

// restoreCommittedLogs returns a field that is new in 1.8.
func restoreCommittedLogs(config *raft.Config) reflect.Value {
	return reflect.ValueOf(config).Elem().FieldByName("RestoreCommittedLogs")
}

type setup struct {
	members int
	options
}

// lastVoter is that of the first membership. Learners and spares follow it.
func (s setup) lastVoter() int   { return s.lastPresent() - s.Learners }
func (s setup) lastPresent() int { return s.members - s.Spares }

func (s setup) mayCampaign(id int) bool {
	return s.Candidates == 0 || (id <= s.lastVoter() && id+s.Candidates > s.lastVoter())
}

func (s setup) mayCrash(id int) bool { return s.Fragile == 0 || id+s.Fragile > s.members }

func (s setup) membership() (first raft.Configuration) {
	for id := 1; id <= s.lastPresent(); id++ {
		first.Servers = append(first.Servers, server(id, id <= s.lastVoter()))
	}
	return first
}

func (s setup) config(id int) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID, config.Logger = serverID(id), hclog.NewNullLogger()
	config.HeartbeatTimeout, config.ElectionTimeout = electionTimeout, electionTimeout
	config.LeaderLeaseTimeout, config.CommitTimeout, config.SnapshotInterval = electionTimeout, commitTimeout, never
	config.TrailingLogs, config.MaxAppendEntries = s.TrailingLogs, s.MaxAppendEntries
	config.PreVoteDisabled, config.ShutdownOnRemove = !s.PreVote, !s.StepDownOnRemoval
	if s.RestoreCommittedLogs {
		restoreCommittedLogs(config).SetBool(true)
	}
	if s.LongRun {
		timeout := electionTicks * tickTime
		config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = timeout, timeout, timeout
		config.CommitTimeout = timeout / 10 // as often as the heartbeats
	}
	return config
}

// A member's ID and its address are its number.
func serverID(id int) raft.ServerID { return raft.ServerID(strconv.Itoa(id)) }

// numberOf returns 0 for the empty ID.
func numberOf[ID ~string | ~[]byte](id ID) int {
	number, _ := strconv.Atoi(string(id))
	return number
}

func server(id int, votes bool) raft.Server {
	s := raft.Server{ID: serverID(id), Address: raft.ServerAddress(serverID(id)), Suffrage: raft.Nonvoter}
	if votes {
		s.Suffrage = raft.Voter
	}
	return s
}

// words writes a membership as "v1 v2 l3": voters and learners.
func words(membership raft.Configuration) string {
	var all []string
	for _, each := range membership.Servers {
		kind := "l"
		if each.Suffrage == raft.Voter {
			kind = "v"
		}
		all = append(all, fmt.Sprint(kind, each.ID))
	}
	return strings.Join(all, " ")
}

func membershipOf(words string) (membership raft.Configuration) {
	for _, word := range strings.Fields(words) {
		membership.Servers = append(membership.Servers, server(numberOf(word[1:]), word[0] == 'v'))
	}
	return membership
}
