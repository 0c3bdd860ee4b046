"""No damaged input causes an internal error, endless work, a silent pass or a leak. Planted mistakes show that each is found."""

import socket
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from contextlib import chdir
from functools import partial
from itertools import count
from typing import Any
from unittest.mock import patch

import pytest

from kubeproof.conformance.outages.inputs.readers import keepalived, shapes
from kubeproof.conformance.systems.kubernetes.logs import ordinary
from tests.commands import FORKS, ROOT
from tests.damage import trial
from tests.damage.mutations import Syntax
from tests.damage.originals import Original, list_originals
from tests.damage.trial import Fault, isolate, run, try_seeds
from tests.sampling import sample

BATCH = 500
"""The seeds of one case. The first batch has each original and each kind of mutation."""


def call_in_fork(function: Callable[..., Any], *arguments: Any) -> Any:
    """A trial isolates its process for good, so that must not be the one of pytest."""
    with ProcessPoolExecutor(1, FORKS) as process:
        with chdir(ROOT):  # The first start imports tests.loaded_commands.
            future = process.submit(function, *arguments)
        return future.result()


def describe_faults(seeds: range) -> list[str]:
    return [found.describe() for found in try_seeds(seeds) if found.fault]


@pytest.mark.long
@pytest.mark.parametrize("first", sample(range(0, 20_000, BATCH), [0]))
def test_damaged_inputs(first):
    faults = call_in_fork(describe_faults, range(first, first + BATCH))
    assert not faults, "\n".join([*faults, "To repeat a seed: python -m tests.damage SEED 1"])


def list_exit_codes() -> dict[str, tuple[int | None, int]]:
    isolate()
    return {name: (run(original).exit_code, original.exit_code) for name, original in list_originals().items()}


@pytest.mark.long
def test_each_original_has_its_exit_code():
    """An original that has become invalid would make its mutations worthless."""
    assert {name: codes for name, codes in call_in_fork(list_exit_codes).items() if codes[0] != codes[1]} == {}


def leak(facts, text):
    facts.add_gap("quote", text.content)


def loop(*_arguments):
    for _ in count():
        pass


PLANTED = {
    "shapes": ("kubeadm", shapes, "check", lambda *_: None, Fault.SILENT_PASS),
    "lost-lines": ("killed-leader", ordinary, "doubt_lost_lines", lambda *_: None, Fault.SILENT_PASS),
    "exception": ("kubeadm", shapes, "check", lambda *_: 1 / 0, Fault.INTERNAL_ERROR),
    "loop": ("kubeadm", shapes, "check", loop, Fault.TOO_MUCH_WORK),
    "quote": ("keepalived", keepalived, "read_all", lambda facts, texts, _: leak(facts, texts[0]), Fault.LEAKED_SECRET),
}


def find_first_fault(mistake: str) -> Fault | None:
    name, module, function, replacement, _ = PLANTED[mistake]
    with patch.object(module, function, replacement), patch.object(trial, "run", partial(run, lines_max=100_000)):
        return next((found.fault for found in try_seeds(range(300), [name]) if found.fault), None)


@pytest.mark.long
@pytest.mark.parametrize("mistake", PLANTED)
def test_a_planted_mistake_is_found(mistake):
    assert call_in_fork(find_first_fault, mistake) is PLANTED[mistake][-1]


def connect(port: int) -> int:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port))


def start_program() -> int:
    return subprocess.call([sys.executable, "-c", ""])


def run_isolated(function: Callable[[], int]) -> str:
    isolate()
    return run(Original(Syntax.TEXT, {}, function, 0)).output


def test_a_trial_makes_no_connection_and_starts_no_program():
    with socket.create_server(("127.0.0.1", 0)) as server:
        assert "makes no connection" in call_in_fork(run_isolated, partial(connect, server.getsockname()[1]))
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()
    assert "starts no program" in call_in_fork(run_isolated, start_program)
