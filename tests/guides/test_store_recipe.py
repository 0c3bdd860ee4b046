"""The manual's recipe for three members of a store, on a real etcd: a part of it in CI, and all of it ten times each night."""

import re
import socket
from contextlib import ExitStack, suppress
from random import Random

import pytest

from tests.blocks import read_block
from tests.conformance.record.etcd import put_fixed_etcd_first
from tests.guides.terminal import fill_in, needs
from tests.sampling import sample
from tests.timing import TIMEOUT_S

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes"), needs("etcdctl")]


def find_port_prefixes():
    """Return the first digits of three free ports for clients, and of three for peers."""
    for prefix in Random().sample(range(2000, 3200), 100):
        with suppress(OSError), ExitStack() as stack:
            for port in (10 * each + member for each in (prefix, prefix + 1) for member in (1, 2, 3)):
                stack.enter_context(socket.create_server(("127.0.0.1", port)))
            return prefix, prefix + 1
    pytest.fail("no ports are free")


@pytest.mark.parametrize("run", sample(["part", *range(1, 11)], ["part"]))
def test_a_real_etcd_survives_kills_and_pauses(terminal, run):
    terminal.variables = put_fixed_etcd_first(terminal.variables, terminal.folder / "bin")
    client, peer = find_port_prefixes()
    recipe = read_block("docs/conform-store.md", "cat > member")
    recipe = re.sub(":238([12])", lambda found: f":{client if found[1] == '1' else peer}", recipe)
    changes = {"--stress": f"--stress --timeout {TIMEOUT_S}s"}  # On a busy machine, the default could make the result unknown.
    if run == "part":
        changes |= {"--duration 2s": "--duration 0s --only '^(revisions|pages|watch_resumed|compacted_reads)$'"}
        changes |= {"    for n in 1 2 3; do": "    for n in 1; do"}
    else:  # One check waits for a periodic notification until the timeout, and by default etcd sends one in ten minutes.
        terminal.variables["ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL"] = "1s"
    output = terminal.run(fill_in(recipe, changes))
    output = " ".join(output.split())
    assert "no check has failed during or after these faults: kill, pause" in output
    assert re.search("the fault kill has made|no member has reported a snapshot under the fault kill", output)
    assert "of 1 after a defragmentation" in output
    assert "3 endpoints were tested" in output
