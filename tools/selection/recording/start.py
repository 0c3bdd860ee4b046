"""Starts to record in this process. A line that running.py puts into the virtual environment imports it before any program."""

from __future__ import annotations

import os
from pathlib import Path

from tools.selection.recording.files import watch_files
from tools.selection.recording.imports import watch_imports
from tools.selection.recording.memos import watch_memos
from tools.selection.recording.recorder import ROOT_VARIABLE, TABLE_VARIABLE, Recorder

recorder = Recorder(os.environ[ROOT_VARIABLE], Path(os.environ[TABLE_VARIABLE]))
watch_imports(recorder)
watch_memos(recorder)
watch_files(recorder)
