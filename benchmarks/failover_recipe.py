"""Reads the manual's recipe for a store's failover, and runs it on ports of its own, so that several can run at once."""

import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

import kubeproof

MANUAL = Path(kubeproof.__file__).parent / "docs" / "conform-store.md"


def find_port_prefixes() -> Iterator[int]:
    """Yield free ports without their last digit, which is the number of a member.

    They lie below those that the kernel gives to clients, which could take one while its member is down.
    """
    return (prefix for prefix in range(2500, 3200) if all(_is_free(prefix * 10 + number) for number in (1, 2, 3)))


def _is_free(port: int) -> bool:
    with socket.socket() as probe, suppress(OSError):
        probe.bind(("127.0.0.1", port))
        return True
    return False


def extract_recipe(manual: str, client_ports: int, peer_ports: int, changes: Mapping[str, str]) -> str:
    """Return the recipe with other prefixes of ports, and with some `changes` of its text. Exit if it lacks such a text."""
    recipe = manual.partition("# Test a cluster through a failover")[2].partition("```sh\n")[2].partition("```")[0]
    for old, new in {":2381": f":{client_ports}", ":2382": f":{peer_ports}", **changes}.items():
        if old not in recipe:
            sys.exit(f"{MANUAL}: expected {old!r} in the recipe")
        recipe = recipe.replace(old, new)
    return recipe


def run_in_shell(recipe: str, folder: Path) -> tuple[int, str]:
    """Run a recipe with the kubeproof of this Python, and stop what it has left running. Return its exit code and output."""
    environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    with (folder / "output").open("w") as output:
        shell = subprocess.Popen(
            ["sh", "-c", recipe], cwd=folder, env=environment, stdout=output, stderr=output, start_new_session=True
        )
    try:
        code = shell.wait()
    finally:
        with suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
    return code, (folder / "output").read_text()
