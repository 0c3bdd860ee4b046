"""Speeds up plain searches and random runs, which meet the same local state in many global ones."""

from dataclasses import replace
from functools import cache
from types import SimpleNamespace


def cache_steps(model):
    """Return a model that computes each local step once, as the explorer does."""
    system = model.system
    cached = SimpleNamespace(initial=system.initial, events=system.events, step=cache(system.step), receive=cache(system.receive))
    return replace(model, system=cached)
