"""Compiles the inner loops of the explorer and of the history checker with numba, and caches the machine code on disk.

numba's own cache notices changes only in a function's own file, and not in the files of the functions that it calls. The cache
folder is therefore named by a digest of all sources that the machine code depends on.

Nothing here imports numba before a function is decorated: that takes longer than most commands run.
"""

import os
import shutil
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from functools import cached_property
from hashlib import sha256
from importlib.metadata import version
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.disk.cache import locate_cache_folder

FOLDERS_MAX = 16
"""The maximum number of folders in one place, two megabytes each. The most recently used ones are kept."""
IS_CHECKOUT = (Path(__file__).parents[3] / "tests").is_dir()


class Compiler:
    """A decorator factory like `numba.njit` for the functions of one folder, which call only functions there and in `others`.

    When a function of `module` is first compiled, a line on stderr explains the wait: "compiling `work`".
    """

    def __init__(self, sources: Path, *others: Path, module: str = "", work: str = "") -> None:
        self.sources = sources
        self._others = others
        self._module = module
        self._work = work
        self._is_announced = False
        self._is_listening = False

    def __call__(self, **options: Any) -> Callable[[Callable[..., Any]], Any]:
        """Decorate functions that are compiled on the first call, or read from the cache."""
        import numba

        config: Any = numba.config
        if not self._is_listening:
            self._is_listening = True
            _listen(self)

        def decorate(function: Callable[..., Any]) -> Any:
            kept = config.CACHE_DIR
            config.CACHE_DIR = str(self.folder or "")  # numba reads it when it decorates
            try:
                dispatcher: Any = numba.njit(cache=self.folder is not None, nogil=True, **options)(function)
            finally:
                config.CACHE_DIR = kept
            # Older versions of numba, such as 0.62, reject machine code if the source has another modification time, as it has
            # after each installation. They have no option for that. The folder's name already stands for the content.
            with suppress(AttributeError):
                dispatcher._cache._cache_file._source_stamp = None
            return dispatcher

        return decorate

    def has_cached(self, module: str, function: str) -> bool:
        """Whether the cache has machine code for a function of a module."""
        index = f"*/{module.rpartition('.')[2]}.{function}-*.nbi"
        return self.folder is not None and any(self.folder.glob(index))

    @cached_property
    def folder(self) -> Path | None:
        """The folder for the machine code of these sources, in the first writable place; None if there is none."""
        from llvmlite import binding

        versions = sys.version, *map(version, ("numba", "llvmlite", "numpy"))
        processor = binding.get_host_cpu_name()  # The jobs of a CI system share a cache, but machine code fits one model only.
        digest = sha256(repr((str(self.sources), processor, *versions)).encode())
        for path in (*sorted(self.sources.glob("*.py")), *self._others):
            digest.update(path.name.encode() + path.read_bytes())
        for place in self.places():
            folder = place / digest.hexdigest()[:32]
            if _is_writable(folder):
                return folder
        return None

    def places(self) -> list[Path]:
        """The possible places for machine code, the best one first.

        A checkout has it with the sources, like Python's bytecode. An installation has it in the user's cache, which CI systems
        keep between jobs, while each job installs anew.
        """
        chosen = [Path(named, "kubeproof")] if (named := os.environ.get("NUMBA_CACHE_DIR")) else []
        places = [self.sources / "__pycache__" / "compiled", locate_cache_folder("compiled")]
        return [*chosen, *(places if IS_CHECKOUT else reversed(places))]

    def announce(self, module: str) -> None:
        """Print the line, once in each process, if it is about the compilation of this module."""
        if module != self._module or self._is_announced:  # all others take a second at most
            return
        self._is_announced = True
        how_often = "once for this version"
        if self.folder is None:
            how_often = (
                f"in every run, as {locate_cache_folder('compiled')} cannot be written; XDG_CACHE_HOME may name another folder"
            )
        print(f"kubeproof: compiling {self._work}, {how_often}", file=sys.stderr, flush=True)


def _is_writable(folder: Path) -> bool:
    """Create a folder, and remove the least recently used ones beside it. Returns whether it is writable."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=folder).close()
        os.utime(folder)
    except OSError:
        return False
    with suppress(OSError):  # another process may remove them at the same time
        for old in sorted(folder.parent.iterdir(), key=lambda path: path.stat().st_mtime)[:-FOLDERS_MAX]:
            shutil.rmtree(old, ignore_errors=True)
    return True


def _listen(compiler: Compiler) -> None:
    """Tell the compiler of numba's compilations, which do not include reading machine code from the cache."""
    from numba.core import event

    class Compilations(event.Listener):
        def on_start(self, event: Any) -> None:
            compiler.announce(event.data["dispatcher"].py_func.__module__)

        def on_end(self, event: Any) -> None:
            """Required by numba."""

    event.register("numba:compile", Compilations())  # type: ignore[no-untyped-call]
