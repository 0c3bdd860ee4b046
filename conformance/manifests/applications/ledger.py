"""Collects the demands that the reading of manifests has met, since many applications that use one give no result."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field

from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application


@dataclass(slots=True)
class Ledger(Account):
    """The account of a reading, and the applications that it has selected."""

    applications: list[Application] = field(default_factory=list)


_ACCOUNT: ContextVar[Ledger | None] = ContextVar("account", default=None)


@contextmanager
def open_ledger() -> Iterator[Ledger]:
    """Yield an account that gets all that is recorded in a block."""
    token = _ACCOUNT.set(account := Ledger())
    try:
        yield account
    finally:
        _ACCOUNT.reset(token)


def record(other: Account) -> None:
    """Add to the account of the enclosing `open_ledger`, if there is one."""
    if account := _ACCOUNT.get():
        account.extend(other)


def record_applications(applications: Iterable[Application]) -> None:
    """Record the applications that are checked."""
    if account := _ACCOUNT.get():
        account.applications += applications


def record_values(key: str, values: Iterable[str]) -> None:
    """Record that some values of a setting have applied to something."""
    record(Account(used={Demand(DemandKind.VALUE, f"{key} {value}") for value in values}))


def demand_value(key: str, value: str, problem: str = "", fix: str = "") -> Demand:
    """Return the demand that `record_values` meets."""
    return Demand(DemandKind.VALUE, f"{key} {value}", problem, fix)
