"""No promise is reported as broken where all are kept, whatever requests without an answer have done."""

from collections.abc import Iterable
from random import Random

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.etcd.histories import linearizable
from kubeproof.conformance.systems.etcd.histories.judge import judge
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from tests.conformance.systems.etcd.histories.random_etcd import watch, watched_history

ONCE_WRONG = (173, 1219, 1372, 1662, 1854)


def violated(seed: int) -> list[str]:
    """The properties that a random legal recording seems to violate."""
    random = Random(seed)
    operations, events = watched_history(random, random.randrange(1, 30), random.randrange(1, 4), random.choice((0, 0.1, 0.3)))
    watches = [watch(random, events) for _ in range(random.randrange(3))]
    judged = judge(Recording(operations, (), watches, None, False, lambda _: ("", None)), Limits())
    return [name for name, verdict in decide(judged.account).properties.items() if verdict is Verdict.VIOLATED]


@pytest.mark.parametrize(
    "seeds", [(*range(100), *ONCE_WRONG), pytest.param(range(100, 10_000), marks=pytest.mark.slow)], ids=["some", "many"]
)
def test_what_is_legal(seeds: Iterable[int]) -> None:
    for seed in seeds:
        assert violated(seed) == [], seed


def test_without_an_order_watches_are_compared_with_none(monkeypatch: pytest.MonkeyPatch) -> None:
    """After a limit or a wrong answer there is no order of the operations."""
    unknown = linearizable.Linearizability(limit="a limit")
    monkeypatch.setattr(linearizable, "check_linearizability", lambda *_: unknown)
    for seed in (*range(200), 3528, 11862):
        assert violated(seed) == [], seed
