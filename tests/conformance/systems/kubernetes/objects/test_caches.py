"""The caches that a history allows are those of a replay in which each watch stops anywhere."""

from itertools import product
from random import Random

import pytest

from kubeproof.conformance.systems.kubernetes.objects.caches import Caches
from kubeproof.conformance.systems.kubernetes.objects.fields import name
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write

KINDS = "configmaps", "secrets", "services"


def make_object(its_name, version):
    return {"metadata": {"namespace": "default", "name": its_name, "uid": its_name, "resourceVersion": str(version)}}


def draw_writes(random, count):
    stored = {}
    for number in range(count):
        kind, its_name = random.choice(KINDS), random.choice("ab")
        old = stored.get((kind, its_name))
        new = stored[kind, its_name] = None if old and random.random() < 0.3 else make_object(its_name, number)
        yield Write("", kind, old, new)


def replay(writes, ends):
    """Return what is cached if the watch of each kind delivers only so many of all writes."""
    cache = {(write.kind, name(write.value)): write.new for number, write in enumerate(writes) if number < ends[write.kind]}
    return frozenset((*key, value["metadata"]["resourceVersion"]) for key, value in cache.items() if value)


def summarize(objects):
    return frozenset((kind, name(value), value["metadata"]["resourceVersion"]) for kind in KINDS for value in objects.all(kind))


@pytest.mark.parametrize("seed", range(10))
def test_each_watch_lags_by_itself_and_keeps_its_order(seed):
    random = Random(seed)
    writes = [*draw_writes(random, 12)]
    history = History()
    for write in writes:
        history.add(write)
    reached = {kind: random.randrange(6) for kind in KINDS}
    caches = Caches(history.get_state(10), history.list_cached(reached, 10))
    all_ends = product(*[range(reached[kind], 11) for kind in KINDS])
    expected = {replay(writes, dict(zip(KINDS, ends, strict=True))) for ends in all_ends}
    assert {summarize(state.build_objects()) for state in caches} == expected


def test_a_cache_is_no_older_than_a_version_that_it_must_have():
    versions = [make_object("a", number) for number in range(4)]
    history = History()
    history.start_from([("secrets", versions[0])])
    for actor, old, new in zip(("user", "controller", "user"), versions, versions[1:], strict=False):
        history.add(Write(actor, "secrets", old, new))
    [cached] = history.list_cached({"secrets": 0}, 3)
    assert [*cached] == versions[::-1]
    assert [*cached.narrow(lambda version: version.write.actor == "controller")] == [versions[3], versions[2]]
