"""Signals end a recording, but not while it starts a process or cleans up."""

from __future__ import annotations

import signal

import pytest

from kubeproof.conformance.record.interruption import defer_signals, interrupt_on_signals

SIGNALS = pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])


@SIGNALS
def test_a_signal_ends_a_block(number: signal.Signals) -> None:
    before = signal.getsignal(number)
    with pytest.raises(KeyboardInterrupt), interrupt_on_signals():
        signal.raise_signal(number)
    assert signal.getsignal(number) is before


@SIGNALS
def test_an_uninterrupted_block_comes_to_its_end(number: signal.Signals) -> None:
    done = []

    def clean_up() -> None:
        with defer_signals():
            signal.raise_signal(number)
            signal.raise_signal(number)
            done.append("the block")
        done.append("what follows")

    with pytest.raises(KeyboardInterrupt), interrupt_on_signals():
        clean_up()
    assert done == ["the block"]


def test_a_signal_that_the_caller_ignores_stays_ignored() -> None:
    """Whoever starts a recording with nohup closes the terminal."""
    before = signal.signal(signal.SIGHUP, signal.SIG_IGN)
    try:
        with interrupt_on_signals(), defer_signals():
            signal.raise_signal(signal.SIGHUP)
    finally:
        signal.signal(signal.SIGHUP, before)
