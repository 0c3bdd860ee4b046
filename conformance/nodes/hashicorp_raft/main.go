// Command hashicorp-raft is hashicorp/raft as a node of kubeproof: one call of the node protocol on each line of the input.
//
// The library has goroutines and timers, and no step function. In a bubble of testing/synctest its clock advances only
// while all goroutines are blocked, so a step ends when they are, and a timeout is an event that lets the clock run.
// Goroutines cannot be copied, so there is no `restore`: kubeproof repeats the steps.
//
//go:debug randseednop=0
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
)

type call struct {
	Call          string
	Node, Members int
	Options       options
	Event         *event
	From          int
	Message       message
}

func main() {
	// Only one goroutine at a time has work, and waking other threads would take longer than that.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	if os.Getenv(workerVariable) == "" {
		exit(supervise(stdin, stdout))
	}
	// A bubble needs a testing.T, and this is the only way to get one without `go test`.
	testing.Main(nil, []testing.InternalTest{{Name: "node", F: serve}}, nil, nil)
}

func exit(err error) {
	if err != nil && err != io.EOF {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// serve responds to calls until the input ends. Each `init` gets a new bubble, since years pass in one.
func serve(t *testing.T) {
	input, output := bufio.NewReader(stdin), bufio.NewWriter(stdout)
	var next call
	respond := func(response any) {
		if response != nil {
			must(json.NewEncoder(output).Encode(response))
		}
		if input.Buffered() == 0 {
			must(output.Flush())
		}
		line, err := input.ReadBytes('\n')
		if err != nil {
			exit(err)
		}
		next = call{Options: defaults}
		must(json.Unmarshal(line, &next))
		// The supervisor must know which call has panicked, so all responses leave before the library runs.
		if next.Call != "observe" {
			must(output.Flush())
		}
	}
	respond(nil)
	for {
		switch next.Call {
		case "hello":
			respond(map[string]any{
				"version": 1, "name": "hashicorp/raft", "library": "hashicorp-raft",
				"options": declareOptions(), "events": furtherEvents, "election_ticks": electionTicks,
			})
		case "init":
			if next.Options.Pipeline && !next.Options.LongRun {
				exit(errors.New("expected the option pipeline only in a long run"))
			}
			inBubble(t, func() {
				m := initial(next.Node, setup{next.Members, next.Options})
				for respond(struct{}{}); next.Call == "step" || next.Call == "observe"; {
					respond(m.respond(next))
				}
				m.stop() // It is not deferred, since its own panic would replace that of a step.
			})
		default:
			// kubeproof ignores the responses between a panic and the next `init`.
			respond(struct{}{})
		}
	}
}

// inBubble tolerates goroutines that are left behind, such as those that wait for a future of a stopped member.
func inBubble(t *testing.T, run func()) {
	defer func() {
		if reason := recover(); reason != nil && !strings.Contains(fmt.Sprint(reason), "blocked goroutines remain") {
			panic(reason)
		}
	}()
	synctest.Test(t, func(*testing.T) { run() })
}

type stepped struct {
	Sends   []any    `json:"sends,omitempty"`
	Results []result `json:"results,omitempty"`
}

func (m *member) respond(c call) any {
	if c.Call == "observe" {
		return m.observe()
	}
	var response stepped
	for _, sent := range m.step(c) {
		if m.LongRun {
			sent.Purpose = sent.Body.purpose()
		}
		response.Sends = append(response.Sends, sent)
	}
	if results := m.calls.takeResults(); m.LongRun {
		response.Results = results
	}
	for _, each := range response.Results {
		if each.Name == "read" && each.Error == "" {
			response.Sends = append(response.Sends, m.served(each.event))
		}
	}
	return response
}

// must ends the program after an error of its own, which is no panic of the library.
func must(err error) {
	if err != nil {
		exit(err)
	}
}
