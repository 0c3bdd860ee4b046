"""A small project whose tests depend on its code in each of the ways that a record must see.

Where work is shared, the tests come in pairs, and the second one gets the result that the first has computed. Each other
test gets a file of its own, since a test also depends on the others of its file.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[3]
PROJECT = r"""
--- .gitignore
__pycache__
.pytest_cache
--- pyproject.toml
[tool.pytest.ini_options]
pythonpath = ["."]
addopts = ["--import-mode=importlib", "--disable-plugin-autoload"]
markers = ["slow"]
--- __init__.py
--- impl/__init__.py
--- impl/limits.py
from dataclasses import dataclass

BASE = 10

def triple(number):
    return 3 * number

TRIPLE = triple(5)

@dataclass
class Order:
    size: int = 4

class Shape:
    def name(self):
        return "shape"

class Circle(Shape):
    pass
--- impl/prices.py
from functools import cache, cached_property
from pathlib import Path

from impl import limits
from impl.limits import Order

DERIVED = limits.BASE + 1
MOTTO = Path(__file__).with_name("motto.txt").read_text()

def plain():
    return 1  # the price

def derived():
    return DERIVED

def tripled():
    return limits.TRIPLE

def ordered():
    return Order().size

def motto():
    return MOTTO

def compute(name):
    return tax() if name == "tax" else 0

def tax():
    return 19

@cache
def remembered(name):
    return compute(name)

def weigh():
    return 70

class Parcel:
    @cached_property
    def weight(self):
        return weigh()

PARCEL = Parcel()

def make_counter():
    def count():
        return 33
    return count

def prepare():
    return 44

def in_child():
    return 55

def in_fork():
    return 66

def in_server():
    return 77

def before_kill():
    return 88

def in_shared_child():
    return 99
--- impl/motto.txt
fair
--- impl/stock/by_hand.py
_known = {}

def look_up(name):
    if name not in _known:
        _known[name] = _count()
    return _known[name]

def _count():
    return 12
--- impl/rules.py
class Rules(list):
    def add(self, function):
        self.append(function.__name__)
        return function

rules = Rules()

@rules.add
def first():
    pass

@rules.add
def second():
    pass
--- impl/more_rules.py
from impl.limits import BASE, triple
from impl.rules import Rules

more = Rules()
added = more.add(triple)
more.extend([BASE, "last"])
--- impl/wrapped.py
class Wrapper:
    def __init__(self, target):
        self.append = target.append

inner = []
wrapper = Wrapper(inner)
wrapper.append("old")
--- impl/indirect.py
from types import SimpleNamespace

def add(name, to):
    to.append(name)
    return name, name

link = SimpleNamespace(names=[])
by_keyword = []
by_helper = []
by_pair = []
--- impl/indirect_changes.py
from impl import indirect
from impl.indirect import add, by_helper, by_keyword, by_pair, link

added = link.names.append("member")
add("keyword", to=by_keyword)
indirect.add("helper", by_helper)
left, right = add("pair", by_pair)
--- impl/shipped/installed.py
from pathlib import Path

def in_copy():
    return 11

def read_label():
    return "".join(path.read_text() for path in Path(__file__).parents[1].joinpath("labels").iterdir())

def never_called():
    import yaml
    return 13
--- impl/labels/label.txt
fresh
--- impl/plugin.py
NAME = "plugin"
--- pages/page.html
{% include "part.html" %}
--- pages/part.html
Welcome
--- traces/a.txt
alpha
--- traces/b.txt
beta
--- tests/conftest.py
import pytest

from impl import prices

@pytest.fixture(scope="session")
def prepared():
    return prices.prepare()
--- tests/loaded_modules.py
import multiprocessing

from impl import indirect_changes, more_rules, plugin, prices, wrapped
from impl.stock import by_hand

multiprocessing.set_forkserver_preload(["impl.prices"])
--- tests/helpers.py
import multiprocessing
import subprocess
import sys
from functools import cache

def run_python(program):
    return subprocess.run([sys.executable, "-c", f"from impl.prices import *; {program}"], capture_output=True).stdout

@cache
def ask_child():
    return int(run_python("print(in_shared_child())"))

def exit_with(function):
    sys.exit(function())

def fork(method, function):
    process = multiprocessing.get_context(method).Process(target=exit_with, args=[function])
    process.start()
    process.join()
    return process.exitcode
--- tests/test_code.py
from importlib import import_module

from impl import indirect, indirect_changes, prices
from impl.limits import Circle
from impl.more_rules import more
from impl.rules import rules
from impl.wrapped import inner
from impl.stock.by_hand import look_up

counters = []

def test_plain(): assert prices.plain() == 1
def test_derived(): assert prices.derived() == 11
def test_tripled(): assert prices.tripled() == 15
def test_ordered(): assert prices.ordered() == 4
def test_motto(): assert prices.motto() == "fair\n"
def test_circle(): assert Circle().name() == "shape"
def test_memo_1(): assert prices.remembered("tax") == 19
def test_memo_2(): assert prices.remembered("tax") == 19
def test_other_key(): assert prices.remembered("fee") == 0
def test_property_1(): assert prices.PARCEL.weight == 70
def test_property_2(): assert prices.PARCEL.weight == 70
def test_by_hand_1(): assert look_up("a") == 12
def test_by_hand_2(): assert look_up("a") == 12
def test_fixture_1(prepared): assert prepared == 44
def test_fixture_2(request): assert request.getfixturevalue("prepared") == 44
def test_wrapped(): assert inner == ["old"]
def test_member(): assert indirect.link.names == ["member"]
def test_keyword(): assert indirect.by_keyword == ["keyword"]
def test_helper(): assert indirect.by_helper == ["helper"]
def test_pair(): assert indirect.by_pair == ["pair"]
def test_rules(): assert rules == ["first", "second"]
def test_plugin(): assert import_module("impl." + "plugin").NAME == "plugin"
def test_more(): assert more == ["triple", 10, "last"]
def test_closure_1(): counters.append(prices.make_counter())
def test_closure_2(): assert (counters or [prices.make_counter()])[0]() == 33
--- tests/test_pages.py
from jinja2 import Environment, FileSystemLoader

PAGES = Environment(loader=FileSystemLoader("pages"))

def test_template_1(): assert PAGES.get_template("page.html").render() == "Welcome"
def test_template_2(): assert PAGES.get_template("page.html").render() == "Welcome"
--- tests/test_processes.py
from impl.prices import in_fork, in_server
from tests.helpers import ask_child, fork, run_python

def test_child(): assert int(run_python("print(in_child())")) == 55
def test_light(): assert run_python("import sys; print('colorsys' in sys.modules)") == b"False\n"
def test_fork(): assert fork("fork", in_fork) == 66
def test_server(): assert fork("forkserver", in_server) == 77
def test_same_server(): assert fork("forkserver", in_server) == 77
def test_killed(): assert int(run_python("import os; print(before_kill(), flush=True); os.kill(os.getpid(), 9)")) == 88
def test_shared_child_1(): assert ask_child() == 99
def test_shared_child_2(): assert ask_child() == 99
--- tests/test_installation.py
import subprocess
import sys
from pathlib import Path

import pytest

from tools.selection.copies import FIRST_STATEMENT, copy_into_package

@pytest.fixture(scope="module")
def ask_copy(tmp_path_factory):
    packages = tmp_path_factory.mktemp("packages")
    (packages / "kubeproof").mkdir()
    (packages / "kubeproof/__init__.py").write_text(FIRST_STATEMENT)
    copy_into_package([Path("impl")], packages / "kubeproof")
    subprocess.run([sys.executable, "-c", "import jinja2"], check=True)  # Only the tests' own Python has this package.
    # Without `site`, Python is like that of another environment.
    command = [sys.executable, "-S", "-c", "from kubeproof.impl.shipped.installed import *; print(eval(input()))"]
    return lambda call: subprocess.check_output(command, input=call, cwd=packages, text=True).strip()

def test_copied_function(ask_copy): assert ask_copy("in_copy()") == "11"
def test_copied_file(ask_copy): assert ask_copy("read_label()") == "fresh"
--- tests/test_files.py
import os
import subprocess
from pathlib import Path

def test_opened(): assert Path("traces/a.txt").read_text() == "alpha\n"
def test_listed(): assert len(os.listdir("traces")) == 2
def test_listed_above(): assert "traces" in os.listdir()
def test_handed_over(): assert subprocess.check_output(["cat", "traces/b.txt"]) == b"beta\n"
--- tests/test_marked.py
import pytest

@pytest.mark.slow
def test_slow(): assert False
"""


def write_project(folder):
    for path, text in re.findall(r"^--- (\S+)\n(.*?)(?=^--- |\Z)", PROJECT, re.MULTILINE | re.DOTALL):
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        for name, content in divide_tests(path, text):
            (folder / name).write_text(content)
    subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
    commit(folder)


def divide_tests(path, text):
    """Yield a file for each test or pair of tests."""
    if not path.startswith("tests/test_") or "mark." in text:
        yield path, text
        return
    head = text[: text.index("def test_")]
    for name in dict.fromkeys(re.findall(r"^def (test_\w+?)(?:_\d)?\(", text, re.MULTILINE)):
        yield f"tests/{name}.py", head + "".join(re.findall(rf"^def {name}(?:_\d)?\(.*\n", text, re.MULTILINE))


def commit(folder):
    git = ["git", "-c", "user.name=Me", "-c", "user.email=me@example.com"]
    subprocess.run([*git, "add", "--all"], cwd=folder, check=True)
    subprocess.run([*git, "commit", "--quiet", "--no-gpg-sign", "--message=Edit"], cwd=folder, check=True)


def edit(folder, path, old, new):
    """Replace a text, which is empty for a new file."""
    file = folder / path
    text = file.read_text() if file.exists() else ""
    assert old in text
    file.write_text(text.replace(old, new, 1))


def run_selection(folder, *options):
    """Run what `make test-changed` runs, with a cache beside the project."""
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "KUBEPROOF_WATCHED_"))}
    variables |= {"PYTHONPATH": str(ROOT), "XDG_CACHE_HOME": str(folder.with_name("cache")), "HOME": str(folder.parent)}
    command = [sys.executable, "-m", "tools.selection", *options]
    return subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)


def locate_record(folder):
    [record] = folder.parent.glob("**/passes/tests/*")
    return record
