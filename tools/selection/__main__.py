"""The command of `make test-changed`, for the checkout that is the working directory. Its arguments are passed to pytest."""

import sys
from pathlib import Path

from kubeproof.conformance.reuse.watching import watch_from_start
from tools.selection.watcher import WatcherOfTests

if __name__ == "__main__":
    watcher = WatcherOfTests(Path.cwd())
    watch_from_start(watcher)
    # The tests depend on all that this process executes, so nothing else is imported before.
    from tools.selection.running import run_changed_tests

    sys.exit(run_changed_tests(watcher, sys.argv[1:]))
