// Command etcd-raft lets kubeproof explore the unmodified go.etcd.io/raft, and compare it with the reference. It reads
// one call of the node protocol (docs/exploring-nodes.md) from each line of its input, and writes one line of JSON in
// response.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
)

const version = 1

const observeCall = `{"call":"observe"}` + "\n"

func main() {
	runtime.GOMAXPROCS(1) // There is one goroutine, and a parallel collector only costs time.
	debug.SetGCPercent(400)
	input, output := bufio.NewReaderSize(stdin, 1<<16), bufio.NewWriterSize(stdout, 1<<16)
	asked := &asked{known: map[place]*local{}}
	for {
		line, err := input.ReadBytes('\n')
		if err == io.EOF {
			return
		}
		exitOn(err)
		output.Write(asked.answer(line))
		output.WriteByte('\n')
		if input.Buffered() == 0 {
			exitOn(output.Flush())
		}
	}
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

type call struct {
	Call    string          `json:"call"`
	Node    uint64          `json:"node"`
	Members uint64          `json:"members"`
	Options json.RawMessage `json:"options"`
	State   json.RawMessage `json:"state"`
	Event   *event          `json:"event"`
	Message *arriving       `json:"message"`
}

// arriving is a message as it was sent; its body is ours.
type arriving struct {
	Type string          `json:"type"`
	Body json.RawMessage `json:"body"`
}

type event struct {
	Name     string `json:"name"`
	Argument any    `json:"argument,omitempty"`
}

type sent struct {
	To           uint64  `json:"to"`
	Type         string  `json:"type"`
	Body         any     `json:"body"`
	Term         uint64  `json:"term"`
	Acknowledges *uint64 `json:"acknowledges,omitempty"`
	Purpose      string  `json:"purpose,omitempty"`
}

// result is a call that the library has declined.
type result struct {
	event
	Error string `json:"error"`
}

type stepped struct {
	Results []result `json:"results,omitempty"`
	Sends   []sent   `json:"sends,omitempty"`
	Panic   string   `json:"panic,omitempty"`
}

// asked is the node of the last init or restore. Every observed state is kept under its observation, and restore
// continues with a copy of it.
type asked struct {
	member *member
	known  map[place]*local
	// The last observation, and its JSON. Most steps of a long run change nothing in it.
	observed     situation
	observedText []byte
}

// place identifies a node in one observed state.
type place struct {
	node  uint64
	setup setup
	state string
}

func encode(value any) []byte {
	text, err := json.Marshal(value)
	exitOn(err)
	return text
}

func (a *asked) answer(line []byte) []byte {
	if a.member != nil && string(line) == observeCall { // It is half of all calls, and needs no decoding.
		return a.observe()
	}
	var asks call
	exitOn(json.Unmarshal(line, &asks))
	return encode(a.respond(asks))
}

func (a *asked) respond(asks call) any {
	if a.member == nil && (asks.Call == "step" || asks.Call == "observe") {
		return struct{}{} // behind a state that was not restored, where nobody looks
	}
	switch asks.Call {
	case "hello":
		return map[string]any{
			"version": version, "name": "go.etcd.io/raft", "library": "etcd-raft", "restores": true,
			"options": defaults, "events": ownEvents, "election_ticks": electionTick,
		}
	case "init":
		a.member = begin(asks.Node, setupOf(asks))
		return struct{}{}
	case "restore":
		return map[string]bool{"restored": a.restore(asks)}
	case "step":
		return a.step(asks)
	case "observe":
		return json.RawMessage(a.observe())
	}
	exitOn(fmt.Errorf("expected a call, got %q", asks.Call))
	return nil
}

func (a *asked) restore(asks call) bool {
	a.member = nil
	setup := setupOf(asks)
	there, known := a.known[place{asks.Node, *setup, canonicalText(asks.State)}]
	if known {
		a.member = &member{id: asks.Node, setup: setup, local: there, isKept: true}
	}
	return known
}

func (a *asked) step(asks call) (told stepped) {
	if a.member.isKept {
		a.member.local = a.member.local.copied()
	}
	defer func() {
		if died := recover(); died != nil {
			told = stepped{Panic: fmt.Sprint(died)}
		}
	}()
	if asks.Event != nil {
		a.member.do(*asks.Event)
	} else {
		a.member.receive(*asks.Message)
	}
	return stepped{Sends: a.member.sent, Results: a.member.results}
}

func (a *asked) observe() []byte {
	told := a.member.observe()
	if a.member.setup.LongRun {
		if !told.equals(a.observed) {
			a.observed, a.observedText = told, encode(told)
		}
		return a.observedText
	}
	if a.member.setup.KeepsStates {
		text := encode(told.State)
		told.State = json.RawMessage(text)
		here := place{a.member.id, *a.member.setup, string(text)}
		if _, known := a.known[here]; !known {
			a.known[here] = a.member.local
			a.member.isKept = true
		}
	}
	return encode(told)
}
