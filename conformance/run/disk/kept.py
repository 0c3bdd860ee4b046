"""Keeps the results of finished searches and proofs in the user's cache folder, so that none runs twice.

An entry is named by a digest of kubeproof's files, of Python with its installed packages, and of all that the search depends on.
It is typed JSON with a checksum, so reading one runs no code, and a damaged one is a miss. The folder has a limit of size, and
loses the entries that were used longest ago. `KUBEPROOF_NO_CACHE=1` turns all of this off.
"""

import os
import sys
import zlib
from contextlib import suppress
from datetime import UTC, datetime
from functools import cache
from hashlib import sha256
from pathlib import Path
from typing import Any

import msgspec

from kubeproof.conformance.run.disk.cache import locate_cache_folder
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.unfinished import has_program_changed, hash_program
from kubeproof.conformance.run.results.result import InvalidInput

SWITCH = "KUBEPROOF_NO_CACHE"
BYTES_MAX = 64 << 20
SEARCHING_PARTS = ("models", "impl", "conformance")
_CHECKSUM_BYTES = sha256().digest_size


class Kept[T](msgspec.Struct):
    """The result of an earlier search, and the time at which that ended, as in RFC 3339."""

    time: str
    value: T


class Entry[T]:
    """The place of one search in the cache. `repr(search)` must have all that its result depends on, and `type_` is that of T.

    `parts` are the folders of kubeproof whose files can change the result.
    """

    def __init__(self, search: object, type_: Any, parts: tuple[str, ...] = SEARCHING_PARTS) -> None:
        self._search = search
        self._type = type_
        self._parts = parts

    def recall(self) -> Kept[T] | None:
        """Return what an earlier run has kept, if anything."""
        if not is_on():
            return None
        path = self._locate()
        try:
            content = path.read_bytes()
            checksum, packed = content[:_CHECKSUM_BYTES], content[_CHECKSUM_BYTES:]
            if checksum != _compute_checksum(path, packed):
                return None
            kept: Kept[T] = msgspec.json.decode(zlib.decompress(packed), type=Kept[self._type])  # type: ignore[name-defined]
        except OSError, zlib.error, msgspec.DecodeError:
            return None
        with suppress(OSError):
            os.utime(path)
        return kept

    def keep(self, value: T) -> None:
        """Keep the result of a finished search, unless kubeproof was edited meanwhile, or the folder cannot take it."""
        if not is_on() or has_program_changed(self._parts):
            return
        path = self._locate()
        # A name from a user's file may have a lone surrogate, which JSON cannot hold.
        with suppress(OSError, InvalidInput, UnicodeEncodeError):
            packed = zlib.compress(msgspec.json.encode(Kept(f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}", value)))
            if _CHECKSUM_BYTES + len(packed) > BYTES_MAX:
                return
            path.parent.mkdir(0o700, parents=True, exist_ok=True)  # A Run has the confidential fields that an invariant reads.
            with write_atomically(str(path)) as file:
                file.write(_compute_checksum(path, packed) + packed)
            _evict(path.parent)

    def _locate(self) -> Path:
        key = repr((hash_program(self._parts), _list_dependencies(), self._search))
        return locate_cache_folder("searches", sha256(key.encode()).hexdigest())


def is_on() -> bool:
    """Return whether results are kept."""
    return os.environ.get(SWITCH, "") in ("", "0")


@cache
def _list_dependencies() -> tuple[str, ...]:
    """Return the version of Python, and the installed packages with theirs. importlib.metadata would take longer than a hit."""
    names = set()
    for folder in sys.path:
        with suppress(OSError):
            names |= {name for name in os.listdir(folder) if name.endswith(".dist-info")}
    return sys.version, *sorted(names)


def _compute_checksum(path: Path, packed: bytes) -> bytes:
    """The name counts, too, so that the content of another entry is no hit."""
    return sha256(path.name.encode() + packed).digest()


def _evict(folder: Path) -> None:
    """Remove the entries that were used longest ago, until the others fit."""
    size = 0
    with os.scandir(folder) as entries:
        for entry in sorted(entries, key=lambda entry: entry.stat().st_mtime_ns, reverse=True):
            size += entry.stat().st_size
            if size > BYTES_MAX:
                os.unlink(entry)
