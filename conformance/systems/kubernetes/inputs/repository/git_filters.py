"""Recognises what git leaves in place of a file's content: a pointer of Git LFS, or the ciphertext of git-crypt."""

import re
from contextlib import suppress
from pathlib import Path

POINTER = re.compile(rb"version https://git-lfs\.github\.com/spec/v1\r?\noid sha256:([0-9a-f]{64})")
POINTER_SIZES = range(120, 150)
ENCRYPTED = b"\0GITCRYPT\0"


def locate_lfs_object(file: Path) -> Path | None:
    """Return where git's own folder has the content of a file, if that is a pointer."""
    if found := POINTER.match(_read_start(file)):
        digest = found[1].decode()
        return Path("lfs/objects", digest[:2], digest[2:4], digest)
    return None


def is_encrypted(file: Path) -> bool:
    """Return whether git-crypt has locked a file."""
    return _read_start(file).startswith(ENCRYPTED)


def _read_start(file: Path) -> bytes:
    with suppress(OSError):
        if file.is_file():
            with file.open("rb") as opened:
                return opened.read(POINTER_SIZES.stop)
    return b""
