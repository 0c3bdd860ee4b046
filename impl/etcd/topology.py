"""The placement of members on machines, which determines which members fail together."""

from collections.abc import Sequence
from typing import NamedTuple


class Topology(NamedTuple):
    """The members by the names of the hosts that run them."""

    hosts: tuple[tuple[str, tuple[int, ...]], ...]


def stacked(masters: Sequence[str]) -> Topology:
    """Place a member on each master (kubeadm's default): losing a master loses a member."""
    return Topology(tuple((master, (id_,)) for id_, master in enumerate(masters, 1)))


def external(masters: Sequence[str], hosts: Sequence[str]) -> Topology:
    """Place members on hosts of their own, independent of the masters."""
    return Topology((*((master, ()) for master in masters), *((host, (id_,)) for id_, host in enumerate(hosts, 1))))
