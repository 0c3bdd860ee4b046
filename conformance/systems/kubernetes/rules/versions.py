"""Rules about what identifies a state of the API: uids, resource versions, and the snapshot of a list that has pages.

Each decorated function is one rule (see rule.py). They read all earlier writes or responses, which only a script keeps. Logs are
checked for the same in logs/rules/.
"""

from itertools import takewhile

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, labels, name, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import RESPONSE, SCRIPT, WRITE, Check, Outcome, expect, on

CONCEPTS = "reference/using-api/api-concepts/"


@on(WRITE, when=CREATES, needs=SCRIPT, source="concepts/overview/working-with-objects/names/#uids")
def new_objects_have_new_uids(write: Write, history: History) -> Check:
    """A new object gets a uid that no object has had, even if its request names one. Otherwise it inherits the dependents of
    another object."""
    holders = [earlier.value for earlier in history.writes[:-1] if uid(earlier.value) == uid(write.value)]
    return expect(not holders, "a new uid", f"the uid of {name(holders[0])}" if holders else "")


@on(RESPONSE, needs=SCRIPT, source=f"{CONCEPTS}#resource-versions")
def versions_increase(outcome: Outcome, history: History) -> Check:
    """The response to a write that stores an object has a greater resourceVersion than all earlier responses about its kind.
    Otherwise a client takes the new state for an old one."""
    body = outcome.body
    if not outcome.has_written or outcome.code >= 400 or history.writes[-1].new is None:
        return None
    earlier = [_parse_version(each) for each in history.responses[:-1] if each.get("kind") == body["kind"]]
    highest = max(earlier, default=0)
    return expect(_parse_version(body) > highest, f"a version above {highest}", _parse_version(body), body)


@on(RESPONSE, needs=SCRIPT, source=f"{CONCEPTS}#retrieving-large-results-sets-in-chunks")
def pages_are_one_snapshot(outcome: Outcome, history: History) -> Check:
    """The pages of a list together have each selected object once, as it was at the version of the first page.
    Otherwise a client misses an object, or acts on a state that has never existed."""
    request = outcome.request
    if "continue" not in request.query and "limit" not in request.query:
        return None
    if outcome.code != 200:
        return expect(False, "a page", f"the status {outcome.code}")
    pages = _list_pages(history)
    version = _parse_version(pages[0])
    state = history.get_state(sum(write.revision <= version for write in history.writes))
    # A script selects only by the presence of one label.
    label = request.query.get("labelSelector")
    selected = [each for each in state.all(request.path.rpartition("/")[2]) if label is None or label in labels(each)]
    stored = sorted(map(_describe, selected))
    listed = [_describe(item) for page in pages for item in page["items"]]
    due = stored[: len(listed)] if at(outcome.body, "metadata", "continue") else stored
    return expect(listed == due, f"objects of the version {version}, which are {due}", listed)


def _list_pages(history: History) -> list[Object]:
    """Return the pages of the latest list so far. A script reads one list at a time."""
    last, *earlier = (body for body in reversed(history.responses) if "items" in body)
    return [last, *takewhile(lambda page: at(page, "metadata", "continue"), earlier)][::-1]


def _parse_version(value: Object) -> int:
    return int(value["metadata"]["resourceVersion"])


def _describe(value: Object) -> str:
    return f"{name(value)} at {_parse_version(value)}"
