"""What counts for all checks."""

import os

import pytest

from kubeproof.conformance.reuse.surroundings import hash_surroundings


@pytest.fixture
def machine(tmp_path, monkeypatch):
    for path in ("packages/z3-1.dist-info/METADATA", "packages/z3/__pycache__/a.pyc", "packages/z3/lib.so", "bin/etcd"):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text("1")
    monkeypatch.setattr("sys.path", [str(tmp_path / "packages")])
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    return tmp_path


@pytest.mark.parametrize(
    ("path", "counts"),
    [
        ("packages/z3/lib.so", True),
        ("packages/new.pth", True),
        ("bin/etcd", True),
        ("bin/go", True),
        ("packages/z3/__pycache__/a.pyc", False),
    ],
)
def test_a_changed_package_or_program_counts(machine, path, counts):
    before = hash_surroundings()
    (machine / path).write_text("2")
    os.utime(machine / path, (0, 0))
    assert (hash_surroundings() != before) is counts


@pytest.mark.usefixtures("machine")
@pytest.mark.parametrize(("name", "counts"), [("TZ", True), ("ANY_OTHER", True), ("SHLVL", False), ("MAKEFLAGS", False)])
def test_a_variable_counts_unless_it_is_about_the_terminal(monkeypatch, name, counts):
    before = hash_surroundings()
    monkeypatch.setenv(name, "changed")
    assert (hash_surroundings() != before) is counts


def test_the_working_directory_counts(machine, monkeypatch):
    before = hash_surroundings()
    monkeypatch.chdir(machine)
    assert hash_surroundings() != before
