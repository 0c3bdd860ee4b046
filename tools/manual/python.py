"""The public Python names with their signatures, in the same text on each version of Python.

`python -m tools.manual.python` prints the list that tests/public_names.txt pins.
"""

import inspect
from collections.abc import Iterator
from enum import Enum
from importlib import import_module
from types import NoneType
from typing import Any, NamedTuple

from tools.manual import language
from tools.manual.markdown import code, table

SECTIONS: dict[str, dict[str, str | None]] = {
    "package": {"kubeproof": None},
    "testing": {
        "kubeproof.testing": None,
        "kubeproof.conformance.library.pytest_plugin": "kubeproof_cluster kubeproof_recording",
        "kubeproof.conformance.serve.background": "Cluster",
    },
    "specifications": {"kubeproof.spec": None},
    "scheduler": {
        "kubeproof.impl.scheduler.framework": "SCORE_MAX SKIP Candidate Change Code CycleState NodeInfo Plugin PodInfo "
        "PostFilterResult Status unresolvable unschedulable"
    },
    "histories": {"kubeproof.conformance.histories": "REJECTED UNKNOWN Model Operation"},
    "nodes": {
        "kubeproof.conformance.nodes.node": "CAMPAIGN HEARTBEAT PROPOSE RESTART Answer Entry Event Node Observed Panic "
        "Progress Renaming Role Sent"
    },
    "engine": {
        "kubeproof.conformance.run.run": "Event Header RunReader RunWriter",
        "kubeproof.conformance.run.limits": "Limits",
        "kubeproof.conformance.explore.explorer": "Broken Exploration",
        "kubeproof.conformance.explore.symmetry": "tested",
    },
}
"""The modules of each table of the page, and their public names. None stands for `__all__`."""

METHODS = {
    "kubeproof": {
        "Outcome": "require",
        "Outcomes": "require",
        "Position": "take back open run_on find search make_screen list_frames save",
    },
    "kubeproof.conformance.serve.background": {"Cluster": "environment"},
    "kubeproof.spec": language.METHODS,
    "kubeproof.impl.scheduler.framework": {
        "Plugin": "queueing_hint queue_sort pre_enqueue pre_filter filter filter_of add_pod remove_pod post_filter pre_score "
        "score score_of normalize reserve permit pre_bind pre_bound bind"
    },
    "kubeproof.conformance.histories": {"Model": "step partition is_read"},
    "kubeproof.conformance.nodes.node": {
        "Node": "name initial events step receive observe",
        "Renaming": "rename_state rename_message",
    },
    "kubeproof.conformance.run.run": {"RunWriter": "write"},
    "kubeproof.conformance.explore.explorer": {"Exploration": "run search"},
}
"""The public methods of classes, by module."""


class Public(NamedTuple):
    """A public name: its module, how it is called, and the first paragraph of its docstring."""

    module: str
    signature: str
    summary: str


def tabulate(section: str) -> str:
    """Return a table for each module of a section."""
    declared = [*_declare_section(section)]
    parts = []
    for module in SECTIONS[section]:
        rows = [(code(each.signature), each.summary) for each in declared if each.module == module]
        parts.append(table((f"in {code(module)}", "meaning"), rows))
    return "\n".join(parts)


def list_signatures() -> str:
    """Return a line for each public name."""
    return "".join(f"{each.module}:{each.signature}\n" for section in SECTIONS for each in _declare_section(section))


def _declare_section(section: str) -> Iterator[Public]:
    for path, names in SECTIONS[section].items():
        module = import_module(path)
        for name in module.__all__ if names is None else names.split():
            value = getattr(module, name)
            yield _declare(path, name, value)
            for method in METHODS.get(path, {}).get(name, "").split():
                yield _declare(path, f"{name}.{method}", getattr(value, method))


def _declare(module: str, name: str, value: Any) -> Public:
    if module.endswith("pytest_plugin") or isinstance(value, property):
        return Public(module, name, _summarize(value))  # The parameters of a fixture are pytest's concern.
    if not inspect.isclass(value) and not inspect.isfunction(value):
        return Public(module, name, "")
    if not value.__module__.startswith("kubeproof."):
        return Public(module, name, "")  # This is an alias of one of Python's types.
    if inspect.isclass(value) and issubclass(value, Enum):
        return Public(module, f"{name}: {', '.join(value.__members__)}", _summarize(value))
    if inspect.isclass(value) and not _has_constructor(value):
        return Public(module, name, _summarize(value))
    return Public(module, f"{name}({', '.join(_write_parameters(value))})", _summarize(value))


def _has_constructor(class_: type) -> bool:
    """Tell whether a class declares its parameters. What Python reports for the others depends on its version."""
    if getattr(class_, "_is_protocol", False):
        return False
    is_record = hasattr(class_, "_fields") or hasattr(class_, "__struct_fields__")
    return is_record or inspect.isfunction(inspect.getattr_static(class_, "__init__"))


def _write_parameters(value: Any) -> Iterator[str]:
    """Write parameters without annotations, and only the defaults that are literals."""
    has_star = False
    for each in inspect.signature(value).parameters.values():
        if each.name == "self":
            continue
        if each.kind is each.KEYWORD_ONLY and not has_star:
            yield "*"
        has_star = has_star or each.kind in (each.KEYWORD_ONLY, each.VAR_POSITIONAL)
        if each.default is each.empty:
            yield str(each.replace(annotation=each.empty))
        elif type(each.default) in (NoneType, bool, int, float, str):
            yield f"{each.name}={each.default!r}"
        else:
            yield f"{each.name}=..."


def _summarize(value: object) -> str:
    return " ".join(inspect.cleandoc(value.__doc__ or "").partition("\n\n")[0].split())


if __name__ == "__main__":
    print(list_signatures(), end="")
