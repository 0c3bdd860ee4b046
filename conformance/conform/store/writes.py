"""The checks of writes in `kubeproof conform store`, which tests etcd or a replacement for use with Kubernetes.

kube-apiserver creates, updates and deletes every object by a compare-and-swap transaction on its key's revision, which becomes
the resourceVersion. These checks require that such a write succeeds exactly if the revision is current, that a conflict returns
the current object, that revisions grow, and that binary and large values survive. needs.py lists them.
"""

from collections.abc import Callable
from functools import partial
from random import Random

from kubeproof.conformance.conform.store.differences import Entry
from kubeproof.conformance.conform.store.probe import Probe, Verification, Violated, get_revision
from kubeproof.conformance.conform.store.watch import open_watch
from kubeproof.impl.store.requests import RangeResponse, TxnResponse

NAME = "pods/a"
LARGE_BYTES = 1_500_000
"""Just below the 1.5 MiB that etcd accepts by default (--max-request-bytes)."""


def check_create(probe: Probe) -> None:
    """A key can be created if it is absent, also after its deletion, and only then."""
    probe.put(NAME)
    probe.expect_state("after its creation", NAME)
    if probe.try_put(NAME, b"second", None).succeeded:
        raise Violated(f"{NAME} was created twice")
    probe.expect_state("after a failed creation", NAME)
    probe.delete(NAME)
    probe.put(NAME)
    probe.expect_state("after it was deleted and created again", NAME)


def check_update(probe: Probe) -> None:
    """An update with the current revision is applied. That of an absent key is 0."""
    probe.put(NAME)
    for _ in range(2):
        probe.put(NAME)
        probe.expect_state("after an update", NAME)
    response = probe.try_put("pods/b", b"new", 0)
    if not response.succeeded:
        raise Violated("an update of the absent key pods/b that expects revision 0 failed")
    created = Entry("pods/b", b"new", get_revision(response))
    probe.expect_same("read of pods/b after an update has created it", [created], probe.read("pods/b").entries)


def check_update_conflict(probe: Probe) -> None:
    """An update with another revision changes nothing, and returns the current object."""
    _check_conflicts(probe, "update", lambda revision: probe.try_put(NAME, b"stale", revision))
    _expect_conflict(probe, f"update of the existing key {NAME} that expects revision 0", probe.try_put(NAME, b"stale", 0))


def check_delete(probe: Probe) -> None:
    """A deletion with the current revision removes its key, and no key that starts with it."""
    probe.put(NAME)
    probe.put(f"{NAME}-1")
    probe.delete(NAME)
    probe.expect_state("after its deletion", NAME)
    probe.expect_state(f"after the deletion of {NAME}")


def check_delete_conflict(probe: Probe) -> None:
    """A deletion with another revision changes nothing, and returns the current object."""
    _check_conflicts(probe, "deletion", lambda revision: probe.try_delete(NAME, revision))


def _check_conflicts(probe: Probe, verb: str, write: Callable[[int], TxnResponse]) -> None:
    first = probe.put(NAME)
    second = probe.put(NAME)
    _expect_conflict(probe, f"{verb} of {NAME} with the stale revision {first}", write(first))
    other = probe.put("pods/b")
    _expect_conflict(probe, f"{verb} of {NAME} with the later revision {other} of another key", write(other))
    probe.delete(NAME)
    _expect_conflict(probe, f"{verb} of the deleted key {NAME}", write(second))
    probe.put(NAME)
    _expect_conflict(probe, f"{verb} of {NAME} with revision {second}, before it was deleted and created again", write(second))


def _expect_conflict(probe: Probe, what: str, response: TxnResponse) -> None:
    if response.succeeded:
        raise Violated(f"{what}: expected a conflict, but it succeeded")
    probe.expect_same(f"object in the response to the {what}", probe.compute_state(NAME), decode_conflict(probe, response))
    probe.expect_state(f"after the failed {what}", NAME)


def decode_conflict(probe: Probe, response: TxnResponse) -> list[Entry]:
    """Return the object that a failed update or deletion has read, if there is one."""
    if not response.responses or not isinstance(response.responses[0], RangeResponse):
        raise Violated("the response to a failed transaction lacks the result of its read")
    return [*map(probe.decode_entry, response.responses[0].kvs)]


def check_revisions(probe: Probe) -> None:
    """Each write gets a higher revision, and each later read has at least that one, also if it finds nothing."""
    written, latest = 0, probe.read().revision
    for write, name in ((probe.put, NAME), (probe.put, "nodes/a"), (probe.put, NAME), (probe.delete, NAME), (probe.put, NAME)):
        revision = write(name)
        detail = (
            f"{probe.list_changes(name, revision)[-1].type} is not above the last {'read' if revision > written else 'write'}"
        )
        probe.require(revision > latest, f"write of {name}: expected a revision above {latest}, got {revision}", detail=detail)
        written, latest = revision, _expect_revision(probe, revision)


def span_revisions(probe: Probe) -> Verification:
    """No member falls back behind a revision, not even if no existing key has it."""
    probe.put(NAME)
    return partial(_expect_revision, probe, probe.delete(NAME))


def _expect_revision(probe: Probe, written: int) -> int:
    """Return the revision of the last read. Those without a result come first: in kine, any other one refreshes a server."""
    latest = written
    for read in ("pods/absent", "empty/", NAME, "pods/"):
        revision = probe.read(read).revision
        problem = f"read of {read}: expected at least revision {latest} in the header, got {revision}"
        is_empty, is_stale = not probe.compute_state(read), revision < written
        if is_empty and len(probe.members) > 1:
            probe.require(not is_stale, problem, "behind_another_member")
            if is_stale:
                continue
        detail = f"{'an empty' if is_empty else 'a'} result is behind the last {'write' if is_stale else 'read'}"
        probe.require(revision >= latest, problem, detail=detail)
        latest = max(latest, revision)
    return latest


def check_binary_values(probe: Probe) -> None:
    """Values may contain any bytes."""
    _check_values(probe, b"k8s\x00" + bytes(range(256)), b"\xff\xfe \x00")


def check_large_values(probe: Probe) -> None:
    """Values of 1.5 MB can be written, read and watched."""
    random = Random(0)  # A store must not pass by compressing them.
    _check_values(probe, random.randbytes(LARGE_BYTES), random.randbytes(LARGE_BYTES))


def _check_values(probe: Probe, *values: bytes) -> None:
    with open_watch(probe) as watch:
        for value in values:
            probe.put(NAME, value)
            probe.expect_state("after a write", NAME)
        watch.expect_changes()
