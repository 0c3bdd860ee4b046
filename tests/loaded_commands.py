"""What commands.py has imported before it runs commands."""

import gc
from functools import cache

import tests.loaded_modules  # noqa: F401
from kubeproof.conformance.explore.compiled.compiling import interpreter
from kubeproof.conformance.run.disk.kept import SEARCHING_PARTS
from kubeproof.conformance.run.disk.unfinished import hash_program
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.scenarios.explore import explore

with throttle_collector():
    interpreter.patience = 0  # The commands share the machine code that is loaded here.
    for scenario in ("two-phase-commit", "raft-read-alone"):  # the second needs more of the compiled search
        explore(scenario, (), Limits())
# Each command that can resume or keep its work would read all files of kubeproof.
hash_program()
hash_program(SEARCHING_PARTS)
gc.freeze()  # A collection in a fork would copy all inherited memory.
# Each search asks whether anything is frozen. Counting all these objects again would take longer than a small search.
gc.get_freeze_count = cache(gc.get_freeze_count)
gc.get_freeze_count()
