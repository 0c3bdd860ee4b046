"""Instruments the checkout's modules as they are imported, and notes what the import of each one depends on.

That work is not charged to the test that happens to import a module first. It has made the module's constants, so it matters to
all tests that use these, and reach.py finds them.
"""

import importlib
import marshal
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from hashlib import sha256
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType

from tools.selection.recording.instrumenting import is_instrumented, load_code
from tools.selection.recording.memos import KNOWN_STEPS, bypass_shared_steps
from tools.selection.recording.recorder import Recorder
from tools.selection.recording.slots import Use

SUFFIX = ".import"


def name_module(path: str) -> str:
    """Return the dotted name of a module in the checkout, without the leading `kubeproof.` that the product's modules have."""
    return f"/{path}".removesuffix(".py").removesuffix("/__init__").replace("/", ".")[1:]


def shorten_name(dotted: str) -> str:
    """Return an absolute dotted name in the form of `name_module`."""
    return "" if dotted == "kubeproof" else dotted.removeprefix("kubeproof.")


def watch_imports(recorder: Recorder) -> None:
    """Change Python's loader of source files, and `import_module`."""
    get_plain_code = SourceFileLoader.get_code
    import_plainly = importlib.import_module

    def locate_module(loader: SourceFileLoader) -> str | None:
        """A file that is loaded in another way, such as an example of a user's model, counts as a file that is opened."""
        path = recorder.locate(loader.path)
        if path and type(loader) is SourceFileLoader and name_module(path) == shorten_name(loader.name):
            return path
        return None

    def read_code(loader: SourceFileLoader, path: str) -> CodeType | None:
        return load_code(loader.path, path) if is_instrumented(path) else get_plain_code(loader, loader.name)

    def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
        """`python -m` takes the code, and executes it itself."""
        path = locate_module(loader)
        if path is None:
            return get_plain_code(loader, name)
        recorder.mark(Use.LOADS, path)
        return read_code(loader, path)

    def exec_module(loader: SourceFileLoader, module: ModuleType) -> None:
        path = locate_module(loader)
        if path is None:
            super(SourceFileLoader, loader).exec_module(module)
            return
        code = read_code(loader, path)
        assert code is not None
        with note_import(recorder, path):
            exec(code, vars(module))
        if path == KNOWN_STEPS:
            bypass_shared_steps(module)

    def import_module(name: str, package: str | None = None) -> ModuleType:
        module = import_plainly(name, package)
        if (file := getattr(module, "__file__", None)) and (path := recorder.locate(file)):
            recorder.mark(Use.LOADS, path)
        return module

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]
    SourceFileLoader.exec_module = exec_module  # type: ignore[method-assign, assignment]
    importlib.import_module = import_module


@contextmanager
def note_import(recorder: Recorder, path: str) -> Iterator[None]:
    """Write what the import of a module depends on to the folder of the run, unless another process has written the same."""
    recorder.mark_import(path)
    notes = recorder.begin_work()
    try:
        yield
    finally:
        work = recorder.end_work(notes)
    if work.slots:
        content = marshal.dumps((path, sorted(work.slots)), 2)  # Later versions of the format depend on reference counts.
        with suppress(OSError), (recorder.folder / f"{sha256(content).hexdigest()}{SUFFIX}").open("xb") as file:
            file.write(content)


def read_imports(folder: Path) -> dict[str, set[int]]:
    """Return the slots that the import of each module has marked during a run."""
    imports: dict[str, set[int]] = {}
    for file in folder.glob(f"*{SUFFIX}"):
        with suppress(EOFError):  # The process was killed while it wrote.
            path, slots = marshal.loads(file.read_bytes())
            imports.setdefault(path, set()).update(slots)
    return imports
