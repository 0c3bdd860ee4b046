"""Ends a program as kubeproof's commands end.

Bad input gets one line and the exit code of `invalid`, and no traceback. SIGINT, SIGTERM and SIGHUP leave the `with` blocks
that stop the program's servers.
"""

import signal
import sys
from collections.abc import Callable
from typing import NoReturn

from kubeproof.conformance.run.process.interruption import interrupt_on_signals
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import EXIT_CODES, Verdict


def run_and_exit(main: Callable[[], int | None]) -> NoReturn:
    """Exit with the code that `main` returns, unless it raises InvalidInput or is interrupted."""
    try:
        with interrupt_on_signals():
            sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
    except InvalidInput as error:
        print(error, file=sys.stderr)
        sys.exit(EXIT_CODES[Verdict.INVALID])
