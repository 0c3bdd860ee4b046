"""The environment of `make verify` has only what the program needs, and runs the checkout."""

import re
import subprocess
import sysconfig
import venv

import pytest

from tests.blocks import ROOT
from tests.packaging.dependencies import PROJECT, list_applicable, list_needed
from tools.selection.running import format_start_line


def read_pins(file):
    return set(re.findall(r"^\w.*(?:\n .*)+", (ROOT / file).read_text(), re.MULTILINE))


def test_the_program_has_the_same_pins_as_the_tests_and_no_other_packages():
    pins = read_pins("tools/locks/program.txt")
    assert pins < read_pins("requirements.txt")
    declared = PROJECT["dependencies"]
    assert {pin.name for pin in list_applicable(pin.partition(" \\")[0] for pin in pins)} == {*list_needed(declared)}


@pytest.mark.long
def test_a_linked_checkout_has_its_command_and_its_version(tmp_path):
    folder = tmp_path / "an environment"
    venv.create(folder, symlinks=True)
    for _ in range(2):
        subprocess.run([folder / "bin/python", "-P", ROOT / "tools/link_checkout.py"], check=True)
    [packages] = folder.glob("lib/*/site-packages")
    (packages / "dependencies.pth").write_text(f"{sysconfig.get_path('purelib')}\n{format_start_line()}")
    printed = subprocess.check_output([folder / "bin/kubeproof", "--version"], text=True)
    assert printed == f"kubeproof, version {PROJECT['version']}\n"
