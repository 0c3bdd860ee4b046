"""Parses `--network` and `--stub` of `kubeproof operator`, which say what the operator can reach besides the API server.

By default it runs in a private network. `--stub 5432=COMMAND` lets a command respond on that port of every pod, and `--stub
db:5432=localhost:6000` forwards one pod or Service to a server of the user's. `--network host` turns the isolation off.
sandbox/network.py and sandbox/stubs.py put these settings into effect.
"""

import re
import shlex
from collections.abc import Iterable
from fnmatch import fnmatchcase
from typing import Literal, NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput

Network = Literal["loopback", "host"]
Address = tuple[str, int]

STUB = re.compile(r"(?:(?P<name>[a-z0-9*?./-]+):)?(?P<port>\d{1,5})=(?P<target>.*\S.*)", re.DOTALL)
ADDRESS = re.compile(r"(?:(?P<host>[\w.-]+)|\[(?P<ipv6>[0-9a-f:]+)\]):(?P<port>\d+)")
SERVICE = re.compile(r"([^./]+)\.([^./]+)\.svc(\.cluster\.local)?")
PORTS = range(1, 1 << 16)


class Stub(NamedTuple):
    """What responds at a port: a command that is started for each pod, or else a server at an `address` of the user's.

    `name` is a pattern for [NAMESPACE/]NAME of pods and Services, "" for all pods, or a host outside the cluster.
    """

    text: str
    name: str
    port: int
    command: tuple[str, ...] = ()
    address: Address | None = None

    @classmethod
    def parse(cls, text: str) -> Stub:
        """Read a value of --stub. Raises InvalidInput."""
        invalid = InvalidInput("--stub", None, f"expected [NAME:]PORT=COMMAND or [NAME:]PORT=HOST:PORT, got {text!r}")
        parts = STUB.fullmatch(text)
        if not parts or int(parts["port"]) not in PORTS or "\0" in text:
            raise invalid
        name = parts["name"] or ""
        if service := SERVICE.fullmatch(name):
            name = f"{service[2]}/{service[1]}"
        stub = cls(text, name, int(parts["port"]))
        if address := ADDRESS.fullmatch(parts["target"]):
            if int(address["port"]) not in PORTS:
                raise invalid
            return stub._replace(address=(address["host"] or address["ipv6"], int(address["port"])))
        try:
            return stub._replace(command=tuple(shlex.split(parts["target"])))
        except ValueError:
            raise invalid from None

    @property
    def is_outside(self) -> bool:
        """Whether it stands for a host outside the cluster."""
        return self.name == "localhost" or ("." in self.name and "/" not in self.name)

    def matches(self, namespace: str, name: str) -> bool:
        """Return whether it has a pattern that matches a pod or Service."""
        return fnmatchcase(f"{namespace}/{name}" if "/" in self.name else name, self.name)


class Surroundings(NamedTuple):
    """The network of an operator's pod. Of the stubs that match a connection, the first gets it."""

    network: Network = "loopback"
    stubs: tuple[Stub, ...] = ()

    @classmethod
    def parse(cls, network: str, stubs: Iterable[str]) -> Surroundings:
        """Read the values of both options. Raises InvalidInput."""
        parsed = tuple(map(Stub.parse, stubs))
        by_address: dict[tuple[str, int], Stub] = {}
        for stub in parsed:
            if by_address.setdefault((stub.name, stub.port), stub) != stub:
                raise InvalidInput("--stub", None, f"{stub.text.partition('=')[0]} is given twice: expected one stub for it")
        if network == "loopback":
            return cls("loopback", parsed)
        if network != "host":
            raise InvalidInput("--network", None, f"expected loopback or host, got {network!r}")
        if parsed:
            raise InvalidInput("--stub", None, "needs a network of the operator's own: omit --network host")
        return cls("host")

    def as_arguments(self) -> list[str]:
        """Return the options of the command line that give these surroundings."""
        if self.network == "host":
            return ["--network", "host"]
        return [word for stub in self.stubs for word in ("--stub", stub.text)]
