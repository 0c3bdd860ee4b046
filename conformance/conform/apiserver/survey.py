"""Tries each form of request alone on each server, while no fault is active.

The last attempt of each is marked in the journal as `required`, so the rules demand its success (logs/rules/trials.py). The
other phases then use the forms that work.

A server may decline strategic merge patches, updates without a resourceVersion, `sendInitialEvents`, the deprecated paths of
watches, and verbs that its discovery does not list. The result lists these as not offered, and does not fail.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.conform.apiserver import writes
from kubeproof.conformance.conform.apiserver.absences import FINALIZERS, MERGE_PATCH, Absences
from kubeproof.conformance.conform.apiserver.client import Address, Request, Response
from kubeproof.conformance.conform.apiserver.journal import Entry, Journal
from kubeproof.conformance.conform.apiserver.reads import READS, WATCHES, WATCHES_OF_NAMESPACE, Read, Scope, iter_pages
from kubeproof.conformance.conform.apiserver.resources import NAMESPACES, Resource
from kubeproof.conformance.conform.apiserver.testbed import MARKER, Testbed
from kubeproof.conformance.conform.apiserver.watches import RETRY_S, Watch
from kubeproof.conformance.conform.apiserver.work import ATTEMPTS
from kubeproof.conformance.conform.apiserver.writes import IDEMPOTENT, Change, State, Write, list_writes
from kubeproof.conformance.run.results.features import NOT_IMPLEMENTED
from kubeproof.conformance.systems.kubernetes.objects.fields import at


class Attempt(NamedTuple):
    """The last line of a request or a watch. `code` is 0 if the client gave up waiting for the `version` of a watch."""

    entry: Entry
    has_worked: bool
    code: int
    version: int = 0


@dataclass
class Survey:
    """The resources and forms that have `failed`, or that a server has rightly `declined`, and the scopes of each resource."""

    failed: set[tuple[str, str]] = field(default_factory=set)
    declined: set[tuple[str, str]] = field(default_factory=set)
    scopes: dict[Resource, list[Scope]] = field(default_factory=dict)
    absences: Absences = field(default_factory=Absences)
    worked: set[tuple[str, str]] = field(default_factory=set)
    """The resources and forms that have succeeded once, and so are not absent."""

    def select[Form: (Read, Write)](self, resource: Resource, forms: Sequence[Form]) -> list[Form]:
        """Return the forms that have worked so far."""
        unusable = self.failed | self.declined
        return [form for form in forms if (resource.name, form.name) not in unusable and not self._lacks(resource, form)]

    def _lacks(self, resource: Resource, form: Read | Write) -> bool:
        if isinstance(form, Read):
            return self.absences.has(resource.name, form.verb)
        return form.state in (State.PROTECTED, State.TERMINATING) and self.absences.has(resource.name, FINALIZERS)

    def note_absence(self, resource: Resource, form: Read | Write, attempt: Attempt, journal: Journal) -> None:
        """Record that a form is not implemented: its whole verb, unless another form of that has succeeded."""
        self.declined.add((resource.name, form.name))
        verb = attempt.entry.verb
        is_whole = bool(verb) and not any(
            (entry.resource, entry.verb) == (resource.name, verb) and entry.has_succeeded for entry in journal.entries
        )
        name = f"{form.verb} {form.scope.name}" if isinstance(form, Read) and form.scope.name else form.name
        self.absences.add(resource.name, verb if is_whole else name, f"status {attempt.code}")


def survey_writes(bed: Testbed, survey: Survey, namespace: str) -> None:
    """Try each form of write on an object of its own."""
    for resource in bed.resources:
        if not bed.is_alone:
            _look_for_finalizers(bed, resource, namespace)
        forms = list_writes(resource)
        for form in forms:
            if form.optional_verb and form.optional_verb not in resource.verbs:
                survey.declined.add((resource.name, form.name))
        for server in bed.servers:
            try_forms(bed, survey, resource, forms, partial(_try_writes, bed, server, resource, namespace))
            # The name is taken. Without the races, conflicts would be left to luck.
            taken = writes.create(Change(Address(resource, namespace, MARKER), bed.client.make_mark()))
            for _ in range(ATTEMPTS):
                if (response := bed.client.send(server, taken)).code != 500:
                    break
            else:
                response.entry.require("create with a taken name, which needs status 409")
    _repeat_writes(bed, survey, namespace)


def _look_for_finalizers(bed: Testbed, resource: Resource, namespace: str) -> None:
    """Note if no object outlives its deletion. The rules still report one that was removed with its finalizer."""
    server = bed.servers[0]
    address, _ = bed.prepare(server, resource, namespace, State.PROTECTED)
    is_deleted = bed.client.send(server, writes.delete(Change(address, {}))).is_success
    if is_deleted and bed.client.send(server, Request("get", address)).code == 404:
        bed.absences.add(resource.name, FINALIZERS, "they delay no deletion")


def _repeat_writes(bed: Testbed, survey: Survey, namespace: str) -> None:
    """Require that a write which changes nothing makes no new version: controllers would wake themselves for ever."""
    server = bed.servers[0]
    repetitions = []
    for resource in bed.resources:
        for form in survey.select(resource, IDEMPOTENT):
            address, known = bed.prepare(server, resource, namespace, form.state)
            request = form.build(Change(address, bed.client.make_mark(), known))
            first = bed.client.send(server, request)
            if request.verb == "update":
                request = Request("update", address, body=first.body)
            # The second time may still change the owners of fields.
            repetitions.append((form, request, bed.client.send(server, request)))
    bed.sleep(1)  # The times in managedFields have whole seconds.
    for form, request, before in repetitions:
        after = bed.client.send(server, request._replace(body=before.body) if request.verb == "update" else request)
        bed.tally.check_response(request, after)
        if before.version and _differ_only_in_version(before, after):  # Otherwise a controller has written, too.
            after.entry.require(f"repeated {form.name}", before.version)


def _differ_only_in_version(before: Response, after: Response) -> bool:
    metadata = before.body["metadata"] | {"resourceVersion": str(after.version)}
    return after.body == before.body | {"metadata": metadata}


def survey_reads(bed: Testbed, survey: Survey, namespace: str) -> None:
    """Try each form of get, list and watch without selectors."""
    for resource in bed.resources:
        marker = Address(resource, namespace, MARKER)
        for _ in range(2):  # Lists need a second page.
            bed.prepare(bed.servers[0], resource, namespace, State.PLAIN)
        for server in bed.servers:
            try_forms(bed, survey, resource, READS, partial(try_reads, bed, server, marker))
            try_forms(bed, survey, resource, WATCHES, partial(_try_watches, bed, server, marker))
    is_complete = not any(bed.absences.has(each.name, verb) for each in bed.resources for verb in ("watch", MERGE_PATCH))
    if bed.namespaces[namespace] and is_complete:
        itself = Address(NAMESPACES, name=namespace)
        for server in bed.servers:
            try_forms(bed, survey, NAMESPACES, WATCHES_OF_NAMESPACE, partial(_try_watches, bed, server, itself))


def try_forms[Form: (Read, Write)](
    bed: Testbed, survey: Survey, resource: Resource, forms: Sequence[Form], send: Callable[[Sequence[Form]], list[Attempt]]
) -> None:
    """Require each form, and note those that do not work. An error status counts only if it comes each time."""
    forms = survey.select(resource, forms)
    if not forms:
        return
    for attempts_left in reversed(range(ATTEMPTS)):
        again = []
        for form, attempt in zip(forms, send(forms), strict=True):
            if attempt.code in form.declined_with:
                survey.declined.add((resource.name, form.name))
            elif _is_unserved(form, attempt.code) and (resource.name, form.name) not in survey.worked:
                survey.note_absence(resource, form, attempt, bed.journal)
            elif attempts_left and attempt.code and not attempt.has_worked:
                again.append(form)
            else:
                attempt.entry.require(form.name, attempt.version)
                outcomes = survey.worked if attempt.has_worked else survey.failed
                outcomes.add((resource.name, form.name))
        if not again:
            return
        forms = again
        bed.sleep(RETRY_S)


def _is_unserved(form: Read | Write, code: int) -> bool:
    """Return whether a status says that a server lacks a form. All namespaces together have a path of their own."""
    return code in NOT_IMPLEMENTED or (code == 404 and isinstance(form, Read) and form.scope.is_everywhere)


def _try_writes(bed: Testbed, server: str, resource: Resource, namespace: str, forms: Sequence[Write]) -> list[Attempt]:
    attempts = []
    for form in forms:
        address, known = bed.prepare(server, resource, namespace, form.state)
        response = bed.client.send(server, form.build(Change(address, bed.client.make_mark(), known)))
        attempts.append(Attempt(response.entry, response.is_success, response.code))
        bed.observe(server, address)
    return attempts


def try_reads(bed: Testbed, server: str, address: Address, forms: Sequence[Read]) -> list[Attempt]:
    """Change an object, and send gets and lists with its version. A later change tells an exact version from the latest."""
    version = bed.touch(server, address)
    bed.wait_for_informers(address, bed.touch(server, address))
    attempts = []
    for form in forms:
        *_, last = iter_pages(bed.client, form.build(address, version), lambda: server)
        attempts.append(Attempt(last.entry, last.is_success and not at(last.body, "metadata", "continue"), last.code))
    return attempts


def _try_watches(bed: Testbed, server: str, address: Address, forms: Sequence[Read]) -> list[Attempt]:
    watches = open_watches(bed, server, address, forms)
    # A watch from the latest version may choose that after it has responded, and so rightly start after the first change.
    for seconds in (bed.timeout_s / 30, bed.timeout_s / 10, bed.timeout_s):
        version = bed.touch(bed.get_other(server), address)
        if wait_for_watches(bed, dict.fromkeys(watches, version), seconds):
            break
    return [end_watch(watch, version) for watch in watches]


def open_watches(bed: Testbed, server: str, address: Address, forms: Sequence[Read]) -> list[Watch]:
    """Change an object, start watches with its version, and wait until the server has responded to them."""
    start = bed.touch(server, address)
    watches = [bed.start_watch("watcher", server, form.build(address, start)) for form in forms]
    bed.wait(lambda: all(watch.opening or watch.ended.is_set() for watch in watches))
    return watches


def wait_for_watches(bed: Testbed, versions: dict[Watch, int], seconds: float | None = None) -> bool:
    """Wait until each watch has delivered its version or has ended, and return whether all have."""
    return bed.wait(lambda: all(watch.ended.is_set() or watch.has_delivered(due) for watch, due in versions.items()), seconds)


def end_watch(watch: Watch, version: int) -> Attempt:
    """Close a watch that has had the time to deliver a version."""
    code = 200 if watch.ended.is_set() else 0
    watch.close(awaited=version)
    if watch.failure:
        return Attempt(watch.failure.entry, False, watch.failure.code)
    assert watch.closing is not None
    return Attempt(watch.closing, watch.has_delivered(version), code, version)
