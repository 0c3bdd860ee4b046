"""A recording ends after Ctrl-C, at whichever moment that comes."""

import gc
import signal
import subprocess
import sys
from contextlib import suppress
from inspect import CO_GENERATOR
from itertools import count
from threading import Event, Thread

import pytest

from kubeproof.conformance.record.etcd.load import POLL_S, Load
from kubeproof.conformance.record.etcd.workload import make_etcd_workload
from kubeproof.conformance.run.process.children import Child
from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from tests.timing import TIMEOUT_S


@pytest.fixture(autouse=True)
def _no_collection():
    """Finalizers and the collector's callbacks would add moments at random, at which Python only reports an error."""
    gc.disable()
    yield
    gc.enable()


def make_load():
    return Load([], make_etcd_workload("3.6.17", 0), log=None)


def interrupt_at(moment):
    """Raise KeyboardInterrupt where Python handles signals: at the start of a function, or after a call of a builtin."""
    moments = count()

    def profile(frame, event, _argument):
        if frame.f_code.co_flags & CO_GENERATOR:  # Closing one counts as a call, too, and Python ignores an error there.
            return
        if event in ("call", "c_return") and next(moments) == moment:
            raise KeyboardInterrupt

    sys.setprofile(profile)


def ends_if_interrupted_at(moment):
    """Return whether the load ends, or None if the wait was over before that moment."""
    is_interrupted = Event()
    has_ended = Event()

    def record():
        try:
            with make_load() as load:
                load._clients.append(load._start(load._stop.wait))
                interrupt_at(moment)
                load.wait(load.is_done, POLL_S)
                sys.setprofile(None)
        except KeyboardInterrupt:
            is_interrupted.set()
        has_ended.set()

    Thread(target=record, daemon=True).start()
    return has_ended.wait(TIMEOUT_S) and (is_interrupted.is_set() or None)


def test_no_moment_of_a_wait_leaves_a_lock_held(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.record.etcd.load.INTERRUPTED_S", None)
    for moment in count():
        has_ended = ends_if_interrupted_at(moment)
        if has_ended is None:
            break
        assert has_ended, f"an interruption at moment {moment} leaves a thread waiting"
    assert moment > 5, "hardly any interruption took place"


def test_a_stuck_thread_does_not_keep_an_interrupted_recording_from_ending(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.record.etcd.load.INTERRUPTED_S", 0)
    release = Event()
    with suppress(KeyboardInterrupt), make_load() as load:
        task = load._start(release.wait, TIMEOUT_S)
        raise KeyboardInterrupt
    assert not task.is_done
    release.set()


def test_a_watch_ends_with_the_load_although_its_block_was_never_left(monkeypatch):
    stopped = []
    monkeypatch.setattr(
        "kubeproof.conformance.record.etcd.load.Visitor.run", lambda _, stop: stopped.append(stop.wait(TIMEOUT_S))
    )
    with make_load() as load:
        block = load.watch(["member"], [0])
        block.__enter__()
    assert stopped == [True]


def test_a_process_can_be_awaited_after_a_signal_in_a_poll():
    def signal_with_the_lock(frame, event, function):
        if event == "c_return" and function.__name__ == "acquire" and frame.f_globals is vars(subprocess):
            signal.raise_signal(signal.SIGTERM)

    process = Child(["cat"], stdin=subprocess.PIPE)
    sys.setprofile(signal_with_the_lock)
    try:
        with interrupt_on_signals(), pytest.raises(KeyboardInterrupt):
            process.poll()
    finally:
        sys.setprofile(None)
        process.stdin.close()
    assert process.wait(TIMEOUT_S) == 0


def test_the_error_of_a_thread_ends_a_wait():
    load = make_load()
    load._start(divmod, 1, 0)
    with pytest.raises(ZeroDivisionError):
        load.sleep(TIMEOUT_S)
