"""An exception of the harness or of the reference ends a test, wherever it occurs. It is never the operator's result."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from kubeproof.conformance.operators.harness.record import Assessment

widgets = pytest.importorskip("tests.conformance.operators.harness.widgets", exc_type=ImportError)


def crash(*_: object, **__: object) -> None:
    raise KeyError("planted")


async def crash_later() -> None:
    crash()


@pytest.mark.parametrize(
    "plant", [lambda loop: loop.call_soon(crash), lambda loop: loop.create_task(crash_later())], ids=["callback", "task"]
)
def test_an_exception_that_nothing_awaits_is_raised(plant: Callable[[Any], object]) -> None:
    planted = []

    class Planting(widgets.Counts):
        def assess(self, step: int, state: Any) -> Assessment:
            if step:
                planted.append(plant(asyncio.get_running_loop()))
            return super().assess(step, state)

    with pytest.raises(KeyError, match="planted"):
        widgets.run(widgets.operator(nodes=1), judge=Planting([2]))


@pytest.mark.parametrize(
    "place",
    [
        "operators.harness.replicas.service.Service._admit_leader",
        "operators.harness.control_plane.endpoint.Endpoint.take_events",
        "serve.pausing.Pausing.work",
    ],
)
def test_an_exception_in_a_request_a_watch_or_a_controller_is_raised(monkeypatch: pytest.MonkeyPatch, place: str) -> None:
    class Planting(widgets.Counts):
        def assess(self, step: int, state: Any) -> Assessment:
            monkeypatch.setattr(f"kubeproof.conformance.{place}", crash)
            return super().assess(step, state)

    with pytest.raises(KeyError, match="planted"):
        widgets.run(widgets.operator(nodes=1), judge=Planting([2]))
