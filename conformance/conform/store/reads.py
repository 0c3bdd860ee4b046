"""The checks of gets and lists in `kubeproof conform store`, which tests etcd or a replacement for use with Kubernetes.

Each check writes a few keys and compares reads with what those writes must leave (probe.py). They aim at what a store on top of
SQL can get wrong: the bounds of a prefix, the byte order of unusual names, pagination at one revision, counts, and reads at
past or future revisions. needs.py lists the checks.
"""

from kubeproof.conformance.conform.store.differences import Entry, generalize
from kubeproof.conformance.conform.store.probe import COLLECTION, FUTURE, Page, Probe, Verification
from kubeproof.conformance.record.etcd.client import Failed

NEIGHBOURS = ("pods", "pods-x/a", "pods.x/a", "pods0", "podsx/a", "podr/a")
"""Keys just outside of the collection."""
UNUSUAL_NAMES = ("a", "A", "a ", "a b", "a#", "a-b", "a.b", "a:b", "a_b", "aXb", "a\\b", "a'b", "ab", "e", "é", "n" * 253)
"""Names of RBAC objects may contain all characters but / and % (apimachinery: api/validation/path)."""
FAR_AHEAD = 10**12


def check_list(probe: Probe) -> None:
    """A list has the latest version of each existing key with the prefix, in the order of the keys."""
    probe.expect_state("before any write")
    for name in ("pods/two/b", "pods/one/b", "pods/one/a", "pods/one-x/a", "pods/two/a", "pods/one/b", *NEIGHBOURS):
        probe.put(name)
    probe.delete("pods/two/a")
    for collection in (COLLECTION, "pods/one/", "pods/two/"):
        probe.expect_state("among similar keys", collection)
    probe.expect_state("(absent, but other keys start with it)", "pods/one")


def span_list(probe: Probe) -> Verification:
    """Keys that nobody touches keep their values and revisions, and deleted ones do not come back."""
    _fill(probe)
    _change(probe)

    def verify() -> None:
        for name in (COLLECTION, *sorted(probe.names)):
            probe.expect_state("after it was left alone", name)

    return verify


def check_key_names(probe: Probe) -> None:
    """Keys are compared and ordered as bytes: case, accents and the wildcards of SQL mean nothing."""
    for name in UNUSUAL_NAMES:
        probe.put(COLLECTION + name)
    for name in UNUSUAL_NAMES:
        probe.expect_state("among similar names", COLLECTION + name)
    first = probe.read(limit=1)
    _expect_pages(probe, "pages of one key each", probe.compute_state(), first, limit=1, revision=first.revision)


def check_pages(probe: Probe) -> None:
    """The pages of a list contain the state at the revision of the first one, whatever is written between them."""
    _fill(probe)
    expected = probe.compute_state()
    first = probe.read(limit=2)
    _change(probe)
    what = f"pages at revision {first.revision}, with writes after the first page"
    _expect_pages(probe, what, expected, first, limit=2, revision=first.revision)


def span_pages(probe: Probe) -> Verification:
    """A list in pages can be continued at any member."""
    _fill(probe)
    expected = probe.compute_state()
    revision = probe.read(limit=2).revision
    _change(probe)

    def verify() -> None:
        first = probe.read(limit=2, revision=revision)
        _expect_pages(probe, f"pages at revision {revision}", expected, first, limit=2, revision=revision)

    return verify


def _expect_pages(probe: Probe, what: str, rest: list[Entry], page: Page, *, limit: int, revision: int) -> None:
    """Compare a list from its first page on. The expected entries say where the next page starts, and whether there is one."""
    while rest:
        # Kubernetes copes with a page of any size, unless a short one ends the list.
        size = len(page.entries) if page.has_more and page.entries else max(limit, len(page.entries))
        expected, rest = rest[:size], rest[size:]
        probe.expect_same(what, expected, page.entries)
        last = expected[-1].name
        problem = f"{what}: the page up to {last} does not set `more`, although further keys follow"
        probe.require(page.has_more or not rest, problem, what, detail="more is not set")
        if not (rest or page.has_more):
            return
        page = probe.read(after=last, limit=limit, revision=revision)
    probe.expect_same(what, [], page.entries, case="after the last key")


def check_counts(probe: Probe) -> None:
    """The count of a page is the number of keys from its start to the end of the range, at its revision."""
    past = _fill(probe)
    _change(probe)
    for revision in (0, past):
        names = [entry.name for entry in probe.compute_state(revision=revision)]
        for skipped, after in enumerate(("", *names)):
            for limit in (0, 1, 2):
                what = f"count of a list (after: {after or 'none'}, limit: {limit}, revision: {revision or 'latest'})"
                total = probe.read(after=after, limit=limit, revision=revision).total
                probe.expect(what, len(names) - skipped, total, detail="with a limit" if limit else "without a limit")
    probe.expect("count of a list with count_only", len(probe.compute_state()), probe.read(count_only=True).total)


def check_keys_only(probe: Probe) -> None:
    """A list of keys has each existing key."""
    _fill(probe)
    _change(probe)
    listed = [entry.name for entry in probe.read(keys_only=True).entries]
    probe.expect_same("list with keys_only", [entry.name for entry in probe.compute_state()], listed)


def check_past_reads(probe: Probe) -> None:
    """A get or a list at a past revision returns the state of that revision."""
    span_past_reads(probe)()


def span_past_reads(probe: Probe) -> Verification:
    """The history of keys is kept."""
    _fill(probe)
    _change(probe)

    def verify() -> None:
        for change in probe.list_changes():
            for name in (COLLECTION, "pods/d", "pods/e"):
                probe.expect_state(f"at the past revision {change.revision}", name, change.revision)

    return verify


def check_future_reads(probe: Probe) -> None:
    """A read at a revision that the store has not reached fails with etcd's error."""
    future = probe.put("pods/a") + FAR_AHEAD
    for name in (COLLECTION, "pods/a", "empty/"):
        what = f"read of {name} at the future revision {future}"
        error = None
        try:
            probe.read(name, revision=future)
        except Failed as failure:
            if failure.is_transient:
                raise
            error = str(failure)
        probe.require(error is not None, f"{what}: expected an error, got a response", detail=name)
        if error is not None:
            probe.expect(f"error of the {what}", FUTURE, error, detail=generalize(error))


def _fill(probe: Probe) -> int:
    """Write a collection in which one name starts with another one. Returns the last revision."""
    probe.put("podsx/a")
    return max(probe.put(COLLECTION + name) for name in ("g", "a", "b", "b-1", "c", "d", "e", "a"))


def _change(probe: Probe) -> None:
    """Update, delete and create keys beyond the first page, so that their number changes, too."""
    probe.put("pods/d")
    probe.delete("pods/e")
    probe.put("pods/f")
    probe.put("pods/h")
