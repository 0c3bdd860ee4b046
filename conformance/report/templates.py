"""Loads the templates of pages, and keeps their compiled form in the user's cache.

Compiling them takes longer than a small check. Jinja compiles a template again when its source or Python's version changes.
"""

import pickle
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from zlib import crc32

import jinja2
from jinja2 import Environment, FileSystemBytecodeCache, FileSystemLoader, StrictUndefined
from jinja2.bccache import Bucket

from kubeproof.conformance.run.disk.cache import locate_cache_folder


def build_environment(folders: Sequence[Path]) -> Environment:
    """Return the environment of the templates in some folders."""
    # The compiled code also depends on Jinja, and on the options below.
    version = f"{jinja2.__version__}-{crc32(Path(__file__).read_bytes()):08x}"
    return Environment(
        loader=FileSystemLoader(folders),
        bytecode_cache=_OptionalCache(str(locate_cache_folder("templates", version))),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
    )


class _OptionalCache(FileSystemBytecodeCache):
    """A cache whose folder may be missing, read-only or damaged."""

    def load_bytecode(self, bucket: Bucket) -> None:
        with suppress(OSError, EOFError, pickle.UnpicklingError):
            super().load_bytecode(bucket)

    def dump_bytecode(self, bucket: Bucket) -> None:
        with suppress(OSError):
            Path(self.directory).mkdir(parents=True, exist_ok=True)
            super().dump_bytecode(bucket)
