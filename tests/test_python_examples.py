"""The examples in the docstrings of the reference's packages print what they say."""

import doctest
from importlib import import_module
from pathlib import Path

import pytest

IMPL = Path(__file__).parent.parent / "impl"
PACKAGES = sorted(file.parent.name for file in IMPL.glob("*/__init__.py") if ">>> " in file.read_text())


@pytest.mark.parametrize("package", PACKAGES)
def test_examples(package: str) -> None:
    text = import_module(f"kubeproof.impl.{package}").__doc__
    assert text
    examples = doctest.DocTestParser().get_doctest(text, {}, package, package, 0)
    report: list[str] = []
    failed, tried = doctest.DocTestRunner(verbose=False).run(examples, out=report.append)
    assert (failed, tried > 0) == (0, True), "".join(report)


def test_there_are_examples() -> None:
    assert {"controllers", "etcd", "scheduler", "store"} <= {*PACKAGES}
