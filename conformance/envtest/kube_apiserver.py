"""The `kube-apiserver` of envtest: starts the server, and tells the user if it cannot."""

import gc
import os
import sys
from contextlib import suppress

from kubeproof.conformance.run.process.internal_errors import report_internal_error
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.release import DEFAULT_RELEASE, Release

INVALID_USE = 3
RELEASE = "--kubeproof-release="
"""The script puts this before the flags of the suite."""
INTERNAL_ERROR = 4


def main(words: list[str]) -> int:
    """Serve, and return the exit code."""
    suite = os.getppid()
    gc.disable()  # Imports and the first objects make no garbage.
    release = DEFAULT_RELEASE
    if words and words[0].startswith(RELEASE):
        release = Release(words[0].removeprefix(RELEASE))
        words = words[1:]
    if words == ["--version"]:
        print("Kubernetes", release.git_version)
        return 0
    from kubeproof.conformance.envtest.server import serve

    try:
        serve(words, suite, release)
    except InvalidInput as error:
        _report(f"kubeproof envtest: {error}\n", suite)
        return INVALID_USE
    except Exception as error:
        _report(f"kubeproof envtest: {report_internal_error(error)}\n", suite)
        return INTERNAL_ERROR
    return 0


def _report(line: str, suite: int) -> None:
    """Write to standard error. By default envtest discards that and reports only a timeout, so then use the suite's."""
    data = line.encode(errors="backslashreplace")
    if not os.path.samestat(os.fstat(2), os.stat(os.devnull)):
        os.write(2, data)
        return
    for path in (f"/proc/{suite}/fd/2", "/dev/tty"):
        with suppress(OSError), open(os.open(path, os.O_WRONLY | os.O_APPEND | os.O_NONBLOCK | os.O_NOCTTY), "wb") as file:
            file.write(data)
            return


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
