"""Starts to record in this process.

A line that running.py puts into the virtual environment imports it before any program. In another environment, an installed copy
of kubeproof imports it first (../copies.py), and that copy then stands for the checkout.
"""

import os
import sys
from pathlib import Path

from tools.selection.recording.files import watch_files
from tools.selection.recording.imports import watch_imports
from tools.selection.recording.memos import watch_memos
from tools.selection.recording.recorder import ROOT_VARIABLE, TABLE_VARIABLE, Recorder

_copy = sys.modules.get("kubeproof")
_root = os.environ[ROOT_VARIABLE] if _copy is None else os.path.abspath(_copy.__path__[0])
recorder = Recorder(_root, Path(os.environ[TABLE_VARIABLE]), is_copy=_copy is not None)
watch_imports(recorder)
watch_memos(recorder)
watch_files(recorder)
