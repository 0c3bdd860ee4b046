"""Starts to watch a Python that a test has started.

A line that children.py puts into the virtual environment imports this before any program. In another environment, an installed
copy of kubeproof imports it first (copies.py), and that copy then stands for the checkout.
"""

import os
import sys
from importlib import import_module
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import ModuleType

_WATCHING = "kubeproof.conformance.reuse.watching"


def _start() -> None:
    # The program may be about to import another copy of kubeproof, so this one module is loaded without its packages.
    watching = sys.modules[_WATCHING] = ModuleType(_WATCHING)
    watching.__file__ = str(Path(__file__).parents[2] / "conformance/reuse/watching.py")
    SourceFileLoader(_WATCHING, watching.__file__).exec_module(watching)
    of_tests = import_module("tools.selection.watcher")
    del sys.modules[_WATCHING]

    copy = sys.modules.get("kubeproof")
    root = os.environ[of_tests.ROOT_VARIABLE] if copy is None else os.path.abspath(copy.__path__[0])
    watcher = of_tests.WatcherOfTests(Path(root))
    if os.path.exists(log := os.environ.get(of_tests.LOG_VARIABLE, "")):
        watcher.join(log)
    watching.watch_from_start(watcher)


_start()
