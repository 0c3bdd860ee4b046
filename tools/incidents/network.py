"""Machines as network namespaces on one bridge, which is in the namespace of this process. No packet can leave them.

The namespaces have no names, so they vanish with their processes.
"""

import socket
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from kubeproof.conformance.conform.real_replay.control_plane import Process
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.operators.harness.sandbox.process import Guard
from kubeproof.conformance.run.limits import Limits

BRIDGE_ADDRESS = "192.0.2.1"
ADDRESSES = {"cp-1": "192.0.2.11", "cp-2": "192.0.2.12", "cp-3": "192.0.2.13"}


def set_up_bridge() -> None:
    """Create the bridge. Exits unless this process has an empty network namespace."""
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        raise SystemExit("expected an empty network namespace: run this as root, with `unshare --net`")
    _run_ip("link set lo up", "link add name hub up type bridge", f"address add {BRIDGE_ADDRESS}/24 dev hub")


def _run_ip(*commands: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


class Machine:
    """Has a host name, an address and a folder, in which its programs run."""

    def __init__(self, guard: Guard, name: str, environment: Mapping[str, str]) -> None:
        self.name = name
        self.address = ADDRESSES[name]
        self.folder = guard.folder / name
        self.folder.mkdir()
        self._guard = guard
        self._environment = environment
        self._processes = [Process(guard, "unshare", {}, ["--net", "--uts", "sleep", "infinity"])]
        pid = self._processes[0].popen.pid
        wait_for(lambda: Path(f"/proc/{pid}/comm").read_text() == "sleep\n", f"the namespaces of {name}", Limits())
        self._entry = [f"--target={pid}", "--net", "--uts"]
        _run_ip(f"link add name {name} up master hub type veth peer name eth0 netns {pid}")
        for command in (
            f"hostname {name}",
            "ip link set lo up",
            "ip link set eth0 up",
            f"ip address add {self.address}/24 dev eth0",
        ):
            self.run(command)

    def run(self, command: str) -> None:
        """Run a command to its end."""
        subprocess.run(["nsenter", *self._entry, *command.split()], cwd=self.folder, env=self._environment, check=True)

    def start(self, command: Sequence[str], group: int = 0) -> Process:
        """Start a program. Packet filters can tell it from others by its group id."""
        process = Process(
            self._guard, "nsenter", {}, [*self._entry, *command], cwd=self.folder, env=self._environment, group=group
        )
        self._processes.append(process)
        return process

    def unplug(self) -> None:
        """Take the machine off the bridge. Its own link stays up."""
        _run_ip(f"link set {self.name} nomaster")

    def drop(self, *matches: str) -> None:
        """Drop the packets that match any of some expressions of nftables."""
        for hook in "input", "output":
            for match in matches:
                self._add_rule("filter", hook, f"{match} drop")

    def redirect(self, port: int, target: int) -> None:
        """Give the new connections of a port to another one, and reset the present ones."""
        for hook in "prerouting", "output":
            self._add_rule("nat", hook, f"tcp dport {port} dnat to {self.address}:{target}")
        self._add_rule("filter", "input", f"tcp dport {port} reject with tcp reset")

    def clear_rules(self) -> None:
        """Undo `drop` and `redirect`."""
        self.run("nft delete table faults")

    def close(self) -> None:
        """Kill all processes."""
        for process in self._processes:
            if process.popen.returncode is None:
                process.kill()

    def _add_rule(self, kind: str, hook: str, rule: str) -> None:
        chain = f"faults {kind}_{hook}"
        self.run(f"nft add table faults; add chain {chain} {{ type {kind} hook {hook} priority 0; }}; add rule {chain} {rule}")


def match_port(port: int) -> tuple[str, str]:
    """Return the expressions for both directions of a port's connections."""
    return f"tcp dport {port}", f"tcp sport {port}"
