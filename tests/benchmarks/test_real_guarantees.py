"""An experiment survives only with evidence, and the program leaves no server behind. These tests send no request."""

import os
import signal
import sys
import threading

import pytest

from benchmarks.exiting import run_and_exit
from benchmarks.real_guarantees import __main__ as program
from benchmarks.real_guarantees import api_server
from benchmarks.real_guarantees.cluster import Cluster, Outcome


@pytest.fixture
def run(monkeypatch):
    """Runs the program with one experiment, and with a process that only waits in place of the servers."""

    def run(experiment):
        monkeypatch.setattr(program, "CONCURRENT", (experiment,))
        return program.main()

    monkeypatch.setattr(sys, "argv", ["real_guarantees"])
    monkeypatch.setattr(program.socket, "if_nameindex", lambda: [(1, "lo")])
    monkeypatch.setattr(program, "PAUSING", ())
    monkeypatch.setattr(Cluster, "start", lambda cluster: cluster.spawn("second", "sleep", "600"))
    monkeypatch.setattr(Cluster, "start_manager", lambda *_: None)
    monkeypatch.setattr(Cluster, "call", lambda *_: {})
    return run


@pytest.mark.parametrize(("status", "verdict", "code"), [(409, "survived", 0), (200, "BROKEN", 1), (500, "untried", 1)])
def test_only_the_expected_refusal_survives(run, monkeypatch, capsys, status, verdict, code):
    monkeypatch.setattr(Cluster, "code", lambda *_: status)
    assert run(api_server.who_works_has_not_released) == code
    assert capsys.readouterr().out.startswith(verdict)


def test_a_break_that_is_excluded_today_neither_survives_nor_fails(run, capsys):
    assert run(lambda _: Outcome(broken=False, observed="", broken_as_drawn=True)) == 0
    assert "0 survived, 1 reworded" in capsys.readouterr().out


def test_an_experiment_whose_second_leader_exits_is_untried(run, capsys):
    def experiment(cluster):
        cluster.processes["second"].kill()
        cluster.processes["second"].wait()
        return Outcome(broken=False, observed="")

    assert run(experiment) == 1
    assert "have exited: ['second']" in capsys.readouterr().out


@pytest.mark.parametrize("versions", [[], ["2"]])
def test_a_watch_that_stops_short_is_no_history(monkeypatch, tmp_path, versions):
    monkeypatch.setattr(Cluster, "items", lambda *_: [{"metadata": {"resourceVersion": "3"}}])
    monkeypatch.setattr(Cluster, "events", lambda *_: [{"object": {"metadata": {"resourceVersion": v}}} for v in versions])
    with pytest.raises(RuntimeError, match="has not reached"):
        Cluster(tmp_path).history("/pods", "1")


def test_sigterm_stops_the_servers_during_an_experiment(run):
    ends, threads = [], []

    def experiment(cluster):
        threads.append(threading.current_thread())
        server = cluster.processes["second"]
        os.kill(os.getpid(), signal.SIGTERM)
        ends.append(server.wait())
        cluster.spawn("late", "sleep", "600")
        ends.append(cluster.stop("late"))

    with pytest.raises(SystemExit, match="130"):
        run_and_exit(lambda: run(experiment))
    threads[0].join()  # The pool does not wait for a thread if the signal comes while it starts that.
    assert ends == [-signal.SIGKILL]
