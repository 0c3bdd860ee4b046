"""`make` finds a supported Python or says how to get one, and replaces an environment that it cannot use."""

import os
import shlex
import shutil
import subprocess
import sys
import venv

import pytest

from tests.blocks import ROOT
from tests.packaging.dependencies import PROJECT

PYTHON = os.path.realpath(sys.executable)
OLD_PYTHON = f"""\
#!/bin/sh
[ "$1" = -c ] && exec {shlex.quote(PYTHON)} -c "import sys; sys.version_info = (3, 13, 9); $2"
"""
ENVIRONMENT = ".venv/pyvenv.cfg"
"""The target that comes before any installation."""


@pytest.fixture
def checkout(tmp_path):
    """A folder with the Makefile. Its `bin` is the whole PATH, and has no Python."""
    folder = tmp_path / "a checkout"
    (folder / "tests").mkdir(parents=True)
    (folder / "tools/locks").mkdir(parents=True)
    for name in (".python-version", "Makefile", "pyproject.toml", "requirements.txt", "tools/link_checkout.py"):
        shutil.copy(ROOT / name, folder / name)
    shutil.copy(ROOT / "tools/locks/program.txt", folder / "tools/locks")
    (folder / "bin").mkdir()
    for name in ("cat", "expand", "grep", "make", "rm", "sed", "sort"):
        (folder / "bin" / name).symlink_to(shutil.which(name))
    return folder


def make(checkout, *arguments):
    variables = {"PATH": str(checkout / "bin")}
    return subprocess.run(["make", *arguments], cwd=checkout, env=variables, capture_output=True, text=True, check=False)


def install_old_python(path):
    path.unlink(missing_ok=True)
    path.write_text(OLD_PYTHON)
    path.chmod(0o755)


def read_prefix(checkout):
    return subprocess.check_output([checkout / ".venv/bin/python", "-c", "import sys; print(sys.prefix, end='')"], text=True)


@pytest.mark.parametrize("target", ["verify", "test", "test-wheel"])
def test_an_old_python_is_refused_with_advice(checkout, target):
    install_old_python(checkout / "bin/python3")
    done = make(checkout, target)
    problem, advice, _ = done.stderr.splitlines()
    assert (done.returncode, done.stdout) == (2, "")
    assert PROJECT["requires-python"].removeprefix(">=") in problem
    assert "uv python install" in advice
    assert not (checkout / ".venv").exists()


def test_a_named_python_is_not_replaced_by_another(checkout):
    install_old_python(checkout / "bin/chosen")
    (checkout / "bin/python3").symlink_to(PYTHON)
    done = make(checkout, "verify", "PYTHON=chosen")
    assert done.returncode == 2
    assert "chosen is neither" in done.stderr


@pytest.mark.parametrize("name", ["python3", "python3.14", "python3.15"])
def test_a_supported_python_is_found_on_the_path(checkout, name):
    install_old_python(checkout / "bin/python3")
    (checkout / "bin" / name).unlink(missing_ok=True)
    (checkout / "bin" / name).symlink_to(PYTHON)
    assert make(checkout, ENVIRONMENT).returncode == 0
    assert read_prefix(checkout) == str(checkout / ".venv")


@pytest.mark.parametrize("target", ["help", "clean"])
def test_some_targets_need_no_python(checkout, target):
    done = make(checkout, target)
    assert (done.returncode, done.stderr) == (0, "")


def make_with_an_old_python(environment):
    install_old_python(environment / "bin/python")


def remove_its_python(environment):
    (environment / "bin/python").unlink()
    (environment / "bin/python").symlink_to("/removed/python3")


def make_with_another_release(environment):
    [library] = environment.glob("lib/python*")
    library.rename(library.with_name("python3.13"))


def copy_from_another_checkout(environment):
    (environment / "ready").write_text("/another/checkout\n")


@pytest.mark.parametrize(
    "spoil", [make_with_an_old_python, remove_its_python, make_with_another_release, copy_from_another_checkout]
)
def test_an_unusable_environment_is_made_anew(checkout, spoil):
    environment = checkout / ".venv"
    venv.create(environment, symlinks=True)
    (environment / "ready").write_text(f"{checkout}\n")
    spoil(environment)
    assert make(checkout, ENVIRONMENT).returncode == 2
    assert (environment / "ready").exists(), "it stays until there is a Python for a new one"
    (checkout / "bin/python3").symlink_to(PYTHON)
    assert "requirements.txt" in make(checkout, "--dry-run", "setup").stdout
    assert make(checkout, ENVIRONMENT).returncode == 0
    assert not (environment / "ready").exists()
    assert read_prefix(checkout) == str(environment)


def test_a_usable_environment_is_kept_even_if_the_user_has_made_it(checkout):
    venv.create(checkout / ".venv", symlinks=True)
    assert make(checkout, "--question", ENVIRONMENT).returncode == 0
    (checkout / ".venv/ready").write_text(f"{checkout}\n")
    assert make(checkout, "--question", ".venv/ready").returncode == 0
