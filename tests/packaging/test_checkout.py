"""The environment of `make verify` has only what the program needs, and runs the checkout."""

import re
import subprocess
import sysconfig
import venv
from importlib.metadata import distributions

import pytest

from tests.blocks import ROOT
from tests.packaging.dependencies import PROJECT, list_applicable, list_needed
from tools.selection.children import format_start_line


def read_pins(file):
    return set(re.findall(r"^\w.*(?:\n .*)+", (ROOT / file).read_text(), re.MULTILINE))


def test_the_program_has_the_same_pins_as_the_tests_and_no_other_packages():
    pins = read_pins("tools/locks/program.txt")
    assert pins < read_pins("requirements.txt")
    declared = PROJECT["dependencies"]
    assert {pin.name for pin in list_applicable(pin.partition(" \\")[0] for pin in pins)} == {*list_needed(declared)}


def link(folder):
    subprocess.run([folder / "bin/python", "-P", ROOT / "tools/link_checkout.py"], check=True)


def test_a_linked_checkout_has_its_plugin_and_replaces_an_installed_copy(tmp_path):
    venv.create(tmp_path, symlinks=True)
    [packages] = tmp_path.glob("lib/*/site-packages")
    files = ["kubeproof/__init__.py", "former.pth", "kubeproof-0.dist-info/METADATA", "kubeproof-0.dist-info/RECORD"]
    for name, text in zip(files, ["", "", "Name: kubeproof\nVersion: 0\n", "\n".join(files)], strict=True):
        (packages / name).parent.mkdir(exist_ok=True)
        (packages / name).write_text(text)
    link(tmp_path)
    assert [name for name in files if (packages / name).exists()] == []
    program = "import kubeproof; print(kubeproof.__file__)"
    assert subprocess.check_output([tmp_path / "bin/python", "-Pc", program], text=True) == f"{ROOT}/__init__.py\n"
    [linked] = distributions(path=[str(packages)])
    plugins = linked.entry_points.select(group="pytest11")
    assert {plugin.name: plugin.value for plugin in plugins} == PROJECT["entry-points"]["pytest11"]
    with_report = [*PROJECT["dependencies"], *PROJECT["optional-dependencies"]["report"]]
    assert {*list_needed(linked.requires, ["report"])} == {*list_needed(with_report)}


@pytest.mark.long
def test_a_linked_checkout_has_its_command_and_its_version(tmp_path):
    folder = tmp_path / "an environment"
    venv.create(folder, symlinks=True)
    for _ in range(2):
        link(folder)
    [packages] = folder.glob("lib/*/site-packages")
    (packages / "dependencies.pth").write_text(f"{sysconfig.get_path('purelib')}\n{format_start_line()}")
    printed = subprocess.check_output([folder / "bin/kubeproof", "--version"], text=True)
    assert printed == f"kubeproof, version {PROJECT['version']}\n"
