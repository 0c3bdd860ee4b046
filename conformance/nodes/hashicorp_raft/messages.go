// Converts the RPCs of hashicorp/raft to and from the messages of the node protocol. A request and its response become
// two separate messages, so that the explorer can delay or drop each.

package main

import (
	"strings"
	"sync"

	"github.com/hashicorp/raft"
)

const (
	requestPreVote  = "RequestPreVote"
	requestVote     = "RequestVote"
	appendEntries   = "AppendEntries"
	installSnapshot = "InstallSnapshot"
	timeoutNow      = "TimeoutNow"
)

// message is one of the node protocol.
type message struct {
	To           int     `json:"to"`
	Type         string  `json:"type"`
	Term         uint64  `json:"term"`
	Acknowledges *uint64 `json:"acknowledges"`
	Purpose      string  `json:"purpose,omitempty"`
	Body         body    `json:"body"`
}

// body is a request, or a response with its request. In a search, a number in its place would make
// equal situations differ.
type body struct {
	request
	Response *response `json:"response,omitempty"`
}

// request has the fields of all requests. Index and LogTerm are those of the last entry, of the entry before
// Entries, or of the snapshot.
type request struct {
	Type            string  `json:"type"`
	Term            uint64  `json:"term"`
	Index           uint64  `json:"index,omitempty"`
	LogTerm         uint64  `json:"log_term,omitempty"`
	Entries         []entry `json:"entries,omitempty"`
	Commit          uint64  `json:"commit,omitempty"`
	Membership      string  `json:"membership,omitempty"`
	MembershipIndex uint64  `json:"membership_index,omitempty"`
	Data            string  `json:"data,omitempty"`
	IsTransfer      bool    `json:"transfer,omitempty"`
	// In a long run, it keeps a late response from being taken for that to an equal, later request.
	Serial int `json:"serial,omitempty"`
}

type response struct {
	Term           uint64 `json:"term"`
	Success        bool   `json:"success"`
	LastLog        uint64 `json:"last_log,omitempty"`
	NoRetryBackoff bool   `json:"no_retry_backoff,omitempty"`
}

// entry has as its data a command such as "p1", a membership such as "v1 v2", or nothing for a leader's first entry.
type entry struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Data  string `json:"data,omitempty"`
}

// decoded has the words of each encoded membership, since each observation has the whole log.
var decoded sync.Map

func decodeMembership(data []byte) string {
	text, isKnown := decoded.Load(string(data))
	if !isKnown {
		text = words(raft.DecodeConfiguration(data))
		decoded.Store(string(data), text)
	}
	return text.(string)
}

func entryOf(log *raft.Log) entry {
	if log.Type == raft.LogConfiguration {
		return entry{log.Index, log.Term, decodeMembership(log.Data)}
	}
	return entry{log.Index, log.Term, string(log.Data)}
}

func (e entry) log() *raft.Log {
	log := &raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogNoop}
	if strings.HasPrefix(e.Data, "p") {
		log.Type, log.Data = raft.LogCommand, []byte(e.Data)
	} else if e.Data != "" {
		log.Type, log.Data = raft.LogConfiguration, raft.EncodeConfiguration(membershipOf(e.Data))
	}
	return log
}

func appendRequestOf(q *raft.AppendEntriesRequest) request {
	sent := request{Type: appendEntries, Term: q.Term, Index: q.PrevLogEntry, LogTerm: q.PrevLogTerm, Commit: q.LeaderCommitIndex}
	for _, log := range q.Entries {
		sent.Entries = append(sent.Entries, entryOf(log))
	}
	return sent
}

func (r response) fill(into *raft.AppendEntriesResponse) {
	into.Term, into.Success, into.LastLog, into.NoRetryBackoff = r.Term, r.Success, r.LastLog, r.NoRetryBackoff
}

func (q request) asksForVote() bool { return q.Type == requestVote || q.Type == requestPreVote }

// isHeartbeat says whether it is a bare heartbeat, which another goroutine sends than the one that replicates.
func (q request) isHeartbeat() bool {
	return q.Type == appendEntries && q.Index == 0 && len(q.Entries) == 0
}

func (b body) purpose() string {
	kind := map[string]string{requestPreVote: "pre_vote", requestVote: "vote"}[b.Type]
	switch {
	case b.Response == nil && b.asksForVote():
		return kind + "_request"
	case b.Response == nil:
		return map[string]string{installSnapshot: "snapshot", timeoutNow: "timeout_now"}[b.Type]
	case b.asksForVote() && b.Response.Success:
		return kind + "_granted"
	case b.asksForVote():
		return kind + "_refused"
	}
	return ""
}

// rpc converts the request to what the library receives.
func (q request) rpc(from int, responses chan<- raft.RPCResponse) raft.RPC {
	sender := []byte(serverID(from))
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: sender, Addr: sender}
	rpc := raft.RPC{RespChan: responses}
	switch q.Type {
	case requestPreVote:
		rpc.Command = &raft.RequestPreVoteRequest{RPCHeader: header, Term: q.Term, LastLogIndex: q.Index, LastLogTerm: q.LogTerm}
	case requestVote:
		rpc.Command = &raft.RequestVoteRequest{
			RPCHeader: header, Term: q.Term, LastLogIndex: q.Index, LastLogTerm: q.LogTerm, LeadershipTransfer: q.IsTransfer,
		}
	case timeoutNow:
		rpc.Command = &raft.TimeoutNowRequest{RPCHeader: header}
	case appendEntries:
		command := &raft.AppendEntriesRequest{
			RPCHeader: header, Term: q.Term, PrevLogEntry: q.Index, PrevLogTerm: q.LogTerm, LeaderCommitIndex: q.Commit,
		}
		for _, each := range q.Entries {
			command.Entries = append(command.Entries, each.log())
		}
		rpc.Command = command
	case installSnapshot:
		rpc.Reader = strings.NewReader(q.Data)
		rpc.Command = &raft.InstallSnapshotRequest{
			RPCHeader: header, SnapshotVersion: raft.SnapshotVersionMax, Term: q.Term, LastLogIndex: q.Index, LastLogTerm: q.LogTerm,
			Configuration: raft.EncodeConfiguration(membershipOf(q.Membership)), ConfigurationIndex: q.MembershipIndex,
			Size: int64(len(q.Data)),
		}
	}
	return rpc
}

// responded converts the library's response to a request.
func (q request) responded(to int, result any) message {
	var r response
	switch result := result.(type) {
	case *raft.RequestPreVoteResponse:
		r = response{Term: result.Term, Success: result.Granted}
	case *raft.RequestVoteResponse:
		r = response{Term: result.Term, Success: result.Granted}
	case *raft.AppendEntriesResponse:
		r = response{result.Term, result.Success, result.LastLog, result.NoRetryBackoff}
	case *raft.InstallSnapshotResponse:
		r = response{Term: result.Term, Success: result.Success}
	}
	sent := message{To: to, Type: q.Type + "Response", Term: r.Term, Body: body{q, &r}}
	if r.Success && !q.asksForVote() {
		sent.Acknowledges = new(q.Index + uint64(len(q.Entries)))
	}
	return sent
}
