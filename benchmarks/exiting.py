"""Ends a program as kubeproof's commands end: bad input gets one line and the exit code of `invalid`, and no traceback."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import NoReturn

from kubeproof.conformance.run.verdict import EXIT_CODES, InvalidInput, Verdict


def run_and_exit(main: Callable[[], int]) -> NoReturn:
    """Exit with the code that `main` returns, unless it raises InvalidInput."""
    try:
        sys.exit(main())
    except InvalidInput as error:
        print(error, file=sys.stderr)
        sys.exit(EXIT_CODES[Verdict.INVALID])
