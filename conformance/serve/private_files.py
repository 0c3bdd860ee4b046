"""Restricts a file to its owner (mode 0600) before `kubeproof serve` writes tokens or Secrets to it.

Creating the kubeconfig or the trace with a strict mode is not enough, because the file may already exist with a wider one.
"""

from pathlib import Path

from kubeproof.conformance.run.results.result import InvalidInput

OTHERS = 0o077


def make_private(path: str | Path, option: str) -> None:
    """Take all permissions from other users. Pipes and devices stay as they are. Raises InvalidInput, which names the option."""
    file = Path(path)
    try:
        if file.is_file() and file.stat().st_mode & OTHERS:
            file.chmod(0o600)
    except OSError as error:
        raise InvalidInput(
            option, None, f"cannot hide {path} from other users: {error.strerror}; name a file that you own"
        ) from None
