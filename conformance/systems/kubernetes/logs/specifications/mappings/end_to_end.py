"""Maps the writes and the linearizable reads in logs to models/end_to_end, as if etcd had one member."""

from collections.abc import Iterator
from functools import cache, partial

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings import changes
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.changes import (
    EARLIER,
    NEW,
    NO_VERSION,
    STORED,
    Change,
    Changes,
    Content,
    decide_removal,
)
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.judge import Suspicion, name_sender
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, list_if
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.writes import DELETES, REMOVES
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.models import end_to_end as spec

NEEDS = "writes with their bodies"
CHOICES = "etcd has one member, which applies each write when it gets it: an audit log shows only the outcome"
MEMBER, SERVER, KEY, REQUEST, READ = "member", "server", "key", "request", "read"


def _describe_store(change: Change) -> Tuples:
    old = change.old
    versions = {EARLIER: change.read or old, STORED: old} if old else {}
    contents = {change.new, *filter(None, versions.values())}
    return {
        spec.index_0.symbol: [(0,)],
        spec.revision_0.symbol: [(NO_VERSION,)],
        spec.no_node.symbol: [("",)],
        spec.no_op.symbol: [("no request",)],
        spec.successor: [(0, 1)],
        spec.uid: [(content, content.uid) for content in contents],
        spec.node: [(content, content.node) for content in contents],
        spec.finalized: [content for content in contents if content.is_finalized],
        spec.awaits_collector: [content for content in contents if not content.is_kept],
        spec.terminating: [content for content in contents if content.is_terminating],
        spec.applied: [(MEMBER, 0)],
        spec.revision: [(MEMBER, NEW if change.is_late else STORED)],
        spec.mod_revision: [(MEMBER, KEY, STORED if old and not change.was_removed else NO_VERSION)],
        spec.contains: [(MEMBER, revision, KEY, content) for revision, content in versions.items()],
    }


@cache
def _explain(change: Change) -> tuple[Run]:
    request: Tuples = {
        spec.key: [(REQUEST, KEY)],
        spec.content: [(REQUEST, change.new)],
        spec.version: [(REQUEST, change.version)],
        spec.base: [(REQUEST, NO_VERSION if change.verb == changes.CREATE else STORED)],
        spec.decided_on: [(REQUEST, EARLIER)],
        spec.deletes: list_if(change.verb in (changes.DELETE, changes.FINALIZE), REQUEST),
        spec.binds: list_if(change.verb == changes.BIND, REQUEST),
        spec.finalizes: list_if(change.verb == changes.FINALIZE, REQUEST),
        spec.in_background: list_if(change.in_background, REQUEST),
    }
    calls: list[Proposal] = [
        *_send(change),
        ("deliver", {"m": MEMBER, "i": 1, "q": REQUEST}),
        ("apply", {"m": MEMBER, "i": 1, "q": REQUEST, "r": NEW}),
        ("acknowledge", {"m": MEMBER, "q": REQUEST, "r": NEW}),
    ]
    return (Run.of(spec.end_to_end, {**_describe_store(change), **request}, calls),)


def _send(change: Change) -> Iterator[Proposal]:
    if change.verb == changes.CREATE:
        yield "send_creation", {"q": REQUEST}
        return
    read = {"s": SERVER, "m": MEMBER, "k": KEY}
    sent = {"s": SERVER, "q": REQUEST, "c": change.old}
    yield "read", {**read, "r": STORED, "c": change.old}
    if change.read:
        yield "read", {**read, "r": EARLIER, "c": change.read}
        yield "send_overtaken_removal", {**sent, "old": change.read}
    elif change.verb in (changes.DELETE, changes.FINALIZE):
        yield "send_removal", sent
    else:
        yield "send_binding" if change.verb == changes.BIND else "send_update", sent


@cache
def _explain_read(returned: int) -> tuple[Run]:
    calls: list[Proposal] = [
        ("request_read", {"g": READ}),
        ("confirm_read", {"m": MEMBER, "g": READ}),
        ("serve_read", {"m": MEMBER, "g": READ, "r": returned, "c": Content()}),
    ]
    return (Run.of(spec.end_to_end, {**_describe_store(Change(changes.PATCH)), spec.read_key: [(READ, KEY)]}, calls),)


class _Requests(Changes):
    """Adds the last GET of each version that was replaced later."""

    def changed(self, version: Version, known: Version | None) -> None:
        super().changed(version, known)
        before = version.before
        if before is not None and before.read is not None and before.read.verb == "get":
            self.agenda.run_after(before.read, partial(self._check_read, before.read, version))

    def _check_read(self, read: Request, following: Version) -> None:
        window = self.clocks.find_window(read)._replace(before=None)
        if error := self.judge.check(_explain_read(EARLIER if following.at <= window.first else STORED), writes=0):
            what = f"{name_sender(read)} gets {following.what} at resourceVersion {read.at}"
            evidence = [(following.place, f"it has got resourceVersion {following.at} before")]
            is_proven = partial(self.clocks.confirms, window)
            self.judge.suspect(error, Suspicion(read.place, following.life, what, evidence, is_proven, shows_loss=True))


ORACLES = (
    VersionOracle("end_to_end", partial(_Requests, _explain), NEEDS, CHOICES),
    WriteOracle("end_to_end", partial(decide_removal, _explain), NEEDS, changes=(DELETES, REMOVES), choices=changes.CHOICES),
)
