"""The command line, built with click. docs/command-line.md is its contract: results, shared options and exit codes.

main.py lists the commands. One with a verdict has its flags in commands/NAME/cli.py, and any other a module here. It fills its
options, and passes its jobs to a Report (output.py), which prints each result and returns the exit code.
options.py has the shared options, and command.py the class of all commands. Help and completion read the glossary (manual.py).
junit.py, sarif.py and annotations.py write results for CI systems. The docstring of a command is its `--help`, from which
glossary.ndjson and docs/generated/commands.md are generated.
"""

import sys

from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.process.platforms import UNSUPPORTED, is_supported

if is_supported():
    if "--shipped" in sys.argv:
        # Its checks depend on all that this process executes, so that is noted before any more of it is imported.
        from kubeproof.conformance.reuse.watching import Watcher, watch_from_start

        watch_from_start(Watcher())
    with pause_collector():
        from kubeproof.conformance.cli.main import main
else:

    def main() -> None:
        """Name the supported systems, since the commands cannot even be imported on this one."""
        print(UNSUPPORTED, file=sys.stderr)
        sys.exit(3)


__all__ = ["main"]
