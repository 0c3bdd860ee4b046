"""Takes the differences that a user has accepted out of an engine's account, so that only new ones fail.

A difference has a key that stays the same from run to run: its property, and what tells it from that property's other
violations. commands/accepted.py keeps the keys in a file, and activates them for a job.

Each engine makes its own keys, and its page of the manual describes them. A key says what differs and where: in which test, plan,
step, request or object. So it covers nothing that has passed. A violation that ends its check has no key.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import Finding

NO_NEW_DIFFERENCE = "no_new_difference"
"""What holds in place of the properties whose violations are accepted."""
IS_ACCEPTED = "it is violated, which the file of --accepted allows"


@dataclass(slots=True)
class Acceptance:
    """The keys that the user accepts, and what the work of one job has learned about them."""

    keys: Collection[str]
    absent: Collection[str] = ()
    """The features that the user has declared as absent."""
    removed: Collection[str] = ()
    """The keys that an earlier update has removed. They accept nothing, but their reasons may belong to further narrow keys."""
    found: dict[str, str] = field(default_factory=dict)
    """The key and a message of each difference that has occurred, whether it is accepted or not."""
    tested: set[str] = field(default_factory=set)
    """The accepted keys whose differences the work would have shown."""
    too_wide: dict[str, list[str]] = field(default_factory=dict)
    """The accepted or removed keys that would hide other differences, each with the narrow keys of those that have occurred."""


_ACTIVE: ContextVar[Acceptance | None] = ContextVar("acceptance", default=None)


@contextmanager
def accept_keys(keys: Collection[str], absent: Collection[str] = (), removed: Collection[str] = ()) -> Iterator[Acceptance]:
    """Accept some differences in a block, and the absence of some features."""
    acceptance = Acceptance(keys, absent, removed)
    token = _ACTIVE.set(acceptance)
    try:
        yield acceptance
    finally:
        _ACTIVE.reset(token)


def note_tested(is_tested: Callable[[str], bool]) -> None:
    """Note the accepted keys whose differences the work would have shown. Only these can count as gone."""
    if acceptance := _ACTIVE.get():
        acceptance.tested.update(filter(is_tested, acceptance.keys))


def reject_wide_key(key: str, instead: str | None) -> None:
    """Note that the user's file must not have `key`, which would accept other differences besides the one with the key `instead`.

    `instead` is None for a difference that cannot be accepted.
    """
    acceptance = _ACTIVE.get()
    if acceptance is None or key == instead or not (key in acceptance.keys or key in acceptance.removed):
        return
    narrow = acceptance.too_wide.setdefault(key, [])
    if instead is not None and instead not in narrow:
        narrow.append(instead)


def is_accepting() -> bool:
    """Return whether the user has a file of differences, so that no finding may stand for one with another key."""
    return _ACTIVE.get() is not None


def is_declared_absent(feature: str) -> bool:
    """Return whether the user's file lists a feature as absent."""
    acceptance = _ACTIVE.get()
    return acceptance is not None and feature in acceptance.absent


def get_accepted_keys() -> frozenset[str]:
    """Return the accepted keys, for work in other processes."""
    acceptance = _ACTIVE.get()
    return frozenset(acceptance.keys if acceptance else ())


def make_key(finding: Finding[Any, Any], scope: str = "") -> str:
    """Return a key of the finding's property, a scope such as its plan, its first object's resource, its code and variant."""
    resource = getattr(finding.objects[0], "resource", "") if finding.objects else ""
    detail = " ".join(f"{scope} {resource} {finding.code} {finding.variant}".split())
    return f"{finding.property}: {detail}" if detail else finding.property


def select_examples[FindingT: Finding[Any, Any]](findings: Sequence[FindingT], most: int) -> list[FindingT]:
    """Return the first findings. With a file of differences, add the first of each further key, which may be the new one."""
    examples = [*findings[:most]]
    keys = {*map(make_key, examples)}
    for finding in findings[most:] if is_accepting() else ():
        if make_key(finding) not in keys:
            keys.add(make_key(finding))
            examples.append(finding)
    return examples


def read_property(key: str) -> str:
    """Return the property with which a key starts."""
    return key.partition(":")[0]


def try_accept(finding: Finding[Any, Any], account: Account, key: str) -> bool:
    """Return whether the user accepts a violation, and if so, note in the account that its property does not hold."""
    acceptance = _ACTIVE.get()
    if acceptance is None or finding.excuse:
        return False
    acceptance.found.setdefault(key, finding.message)
    if key not in acceptance.keys:
        return False
    account.outside[finding.property] = IS_ACCEPTED
    if NO_NEW_DIFFERENCE not in account.checked:
        account.checked.append(NO_NEW_DIFFERENCE)
    return True


def omit_accepted(account: Account, identify: Callable[[Finding[Any, Any]], str | None] = make_key) -> None:
    """Remove the accepted findings and doubts from an account. A finding for which `identify` has no key cannot be accepted."""
    if not is_accepting():
        return
    keys = map(identify, account.findings)
    account.findings = [
        finding for finding, key in zip(account.findings, keys, strict=True) if not (key and try_accept(finding, account, key))
    ]
    account.gaps = [
        gap for gap in account.gaps if not (gap.key and try_accept(Finding(read_property(gap.key), gap.reason), account, gap.key))
    ]
