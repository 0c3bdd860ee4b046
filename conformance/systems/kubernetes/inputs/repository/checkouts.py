"""Asks git about the user's repository: its root, its URLs, and the files of another commit.

`kubeproof verify --base` renders the base from a copy in a temporary folder. That copy is made with an index of its own, so the
working tree, its index and its list of worktrees stay as they are, and no hook runs. `git archive` would omit the files that are
marked `export-ignore`.
"""

import os
import re
import shlex
import shutil
import stat
import tempfile
from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from contextlib import chdir, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.disk.outputs import is_output, is_scratch, list_below, make_scratch_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.machine import MachineFault
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.digests import digest_files, walk_files
from kubeproof.conformance.systems.kubernetes.inputs.programs.running import FailedRun, run_program, shorten_complaint
from kubeproof.conformance.systems.kubernetes.inputs.rendering.confirming import blame_program, confirm_run, report_fault
from kubeproof.conformance.systems.kubernetes.inputs.repository.git_filters import POINTER_SIZES, locate_lfs_object

PATHS_MAX = 2000
"""So many paths fit on a command line."""
CONTENT_SUFFIXES = (".yaml", ".yml", ".tgz")
"""The files in Git LFS whose content a check may need."""
INIT_SUBMODULES = "run `git submodule update --init --recursive`"
SUBMODULE = re.compile(r"160000 (?:commit )?(\w+)[ \d]*\t(.*)", re.DOTALL)


class Checkout(NamedTuple):
    """The root of a repository, relative to the working directory, and the names of its remotes."""

    root: Path
    remotes: frozenset[str] = frozenset()


def name_repository(url: str) -> str:
    """Return OWNER/NAME, which is the same in a repository's URLs for HTTPS and for SSH."""
    return "/".join(re.split("[/:]", url.lower().rstrip("/").removesuffix(".git"))[-2:])


def find_checkout(path: Path) -> Checkout:
    """Return the repository that has a path. Without one, the working directory or else the folder itself stands for it."""
    folder = (path if path.is_dir() else path.parent).resolve()
    root = _find_root(folder)
    if root is None:
        return Checkout(Path() if folder.is_relative_to(Path.cwd()) else Path(os.path.relpath(folder)))
    lines = []
    with suppress(InvalidInput):
        lines = _run_git(root, "config", "--get-regexp", r"^remote\..*\.url$", is_often_empty=True).splitlines()
    return Checkout(Path(os.path.relpath(root)), frozenset(name_repository(line.partition(" ")[2]) for line in lines))


def list_ignored(folder: Path) -> frozenset[Path]:
    """Return the files and folders below a folder that git ignores. One that is ignored itself was named on purpose."""
    if not _find_root(folder.resolve()):
        return frozenset()
    try:
        listing = _run_git(
            folder, "ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory", is_often_empty=True
        )
    except InvalidInput:
        return frozenset()
    paths = frozenset(folder / name for name in listing.split("\0") if name)
    return frozenset() if folder in paths else paths


def list_absent_submodules(root: Path) -> list[Path]:
    """Return the folders of the submodules that are not checked out."""
    listing = ""
    if os.path.isfile(root / ".gitmodules"):
        with suppress(InvalidInput):
            listing = _run_git(root, "config", "-z", "--file=.gitmodules", "--get-regexp", r"^submodule\..*\.path$")
    folders = [root / entry.partition("\n")[2] for entry in listing.split("\0") if entry]
    return [folder for folder in folders if os.path.isdir(folder) and not any(folder.iterdir())]


def list_hidden(root: Path) -> set[str]:
    """Return the files that a sparse checkout omits. Raises InvalidInput."""
    entries = _run_git(root, "ls-files", "-z", "-t").split("\0")
    return {entry[2:] for entry in entries if entry.startswith("S ") and not os.path.lexists(root / entry[2:])}


def list_flattened_links(root: Path) -> list[Path]:
    """Return the symbolic links that git has written as files, as it does with `core.symlinks=false`. Raises InvalidInput."""
    entries = _run_git(root, "ls-files", "-z", "--stage").split("\0")
    links = [root / entry.partition("\t")[2] for entry in entries if entry.startswith("120000 ")]
    return [link for link in links if not link.is_symlink() and link.exists()]


@contextmanager
def copy_base(ref: str) -> Iterator[tuple[Path, list[Gap], list[Path]]]:
    """Copy the commit at which HEAD has left `ref`. Raises InvalidInput.

    It yields the copy of the working directory, a gap for each commit that the checkout lacks, and the changed files. The current
    commit stands in for a lacking one, so that nothing is blamed on the change.
    """
    try:
        root = Path(_run_git(Path(), "rev-parse", "--show-toplevel"))
    except FailedRun as error:
        if "safe.directory" in error.complaint:
            command = shlex.join(["git", "config", "--global", "--add", "safe.directory", str(_find_root(Path.cwd()))])
            raise InvalidInput("--base", None, f"another user owns this checkout; if you trust it, run `{command}`") from None
        advice = "run kubeproof in a clone; a CI job that lacks git during its checkout may get only the files"
        raise InvalidInput("--base", None, f"expected a checkout of git: {error.args[2]}", advice=advice) from None
    try:
        commit = _run_git(root, "rev-parse", "--verify", "--end-of-options", f"{ref}^{{commit}}")
    except FailedRun:
        _require_intact(root)
        advice = f"run `{_format_fetch(root, ref)}` first"
        raise InvalidInput("--base", None, f"expected a commit of this checkout, got {ref!r}", advice=advice) from None
    gaps = []
    if ancestor := _run_git(root, "merge-base", commit, "HEAD"):
        commit = ancestor
    else:
        # A shallow clone hides the parents of HEAD, but the commit still names them.
        headers = _run_git(root, "cat-file", "commit", "HEAD").partition("\n\n")[0].splitlines()
        if f"parent {commit}" not in headers and _is_shallow(root):
            fault = MachineFault(f"this clone lacks the commit at which HEAD has left {ref}", "run `git fetch --unshallow`")
            gaps.append(_report_lack(fault))
            commit = "HEAD"
    with make_scratch_folder() as scratch:
        copy = Path(scratch, "tree", root.name).resolve()
        hidden = list_hidden(root)
        try:
            gaps += _copy_commit(root, commit, copy, Path(scratch, "index").resolve(), hidden)
        except FailedRun as error:
            if not _is_partial(root):
                fix = "install the filters that .gitattributes names, such as Git LFS, or else make a new clone"
                fault = MachineFault(f"git cannot check out the base: {shorten_complaint(error.gist)}", fix)
                raise report_fault(fault, "--base") from None
            advice = f"run `git diff --shortstat {commit} HEAD` where git has its credentials, or clone without a filter"
            raise InvalidInput("--base", None, "this partial clone cannot fetch the files of the base", advice=advice) from None
        folder = copy / Path.cwd().relative_to(root)
        folder.mkdir(parents=True, exist_ok=True)
        yield folder, gaps, [*_list_changed(root, commit, copy, hidden)]


def _require_intact(root: Path) -> None:
    """Raise InvalidInput if git cannot even read the commit that is checked out. No fetch repairs that."""
    head = ""
    try:
        head = _run_git(root, "rev-parse", "--verify", "HEAD")
        _run_git(root, "cat-file", "commit", head)
    except FailedRun as error:
        if head:  # A new repository has no commit.
            fix = "make a new clone, without --reference or --shared"
            raise report_fault(MachineFault(f"this clone is damaged: {shorten_complaint(error.gist)}", fix), "--base") from None


def _format_fetch(root: Path, ref: str) -> str:
    """Return the command that gets a ref with its history. A clone in CI often fetches only one branch by default."""
    words = ["git", "fetch", "--unshallow"] if _is_shallow(root) else ["git", "fetch"]
    remotes = _run_git(root, "remote").split()
    name = re.split("[~^]", ref)[0].removeprefix("refs/remotes/")
    if not remotes or name == "HEAD":
        return shlex.join(words)
    remote, _, branch = name.partition("/")
    if remote in remotes and branch:
        return shlex.join([*words, remote, f"+refs/heads/{branch}:refs/remotes/{name}"])
    remote = "origin" if "origin" in remotes else remotes[0]
    if re.fullmatch("[0-9a-f]{40}", name):
        return shlex.join([*words, remote, name])
    if re.fullmatch("[0-9a-f]{7,}", name):  # No server takes an abbreviated commit.
        return shlex.join([*words, remote, f"+refs/heads/*:refs/remotes/{remote}/*"])
    return shlex.join([*words, "--", remote, f"{name}:{name}"])


def _is_shallow(root: Path) -> bool:
    return _run_git(root, "rev-parse", "--is-shallow-repository") == "true"


def _is_partial(root: Path) -> bool:
    return any(name.endswith(".promisor") for name in _run_git(root, "config", "--list", "--name-only").splitlines())


def _list_changed(root: Path, commit: str, copy: Path, hidden: AbstractSet[str]) -> Iterator[Path]:
    """Yield the files that differ from the `copy` of a commit, also untracked ones. Git names a submodule as a whole.

    `git diff` would write the index. `diff-index` does not, but also lists a file of which only the time has changed.
    """
    listing = _run_git(root, "diff-index", "-z", "--name-only", "--no-renames", "--ignore-submodules=dirty", commit, "--")
    listing += _run_git(root, "ls-files", "-z", "--others", "--exclude-standard", is_often_empty=True)
    for name in sorted({*listing.split("\0")} - {""}):
        if any(map(is_output, list_below(root, root / name))):
            continue
        if name in hidden:
            yield Path(os.path.relpath(root / name))
        inner = {file.relative_to(top) for top in (root, copy) for file in walk_files(top / name)}
        for file in sorted(inner):
            if not os.path.exists(copy / file) or digest_files([root / file]) != digest_files([copy / file]):
                yield Path(os.path.relpath(root / file))


def _copy_commit(root: Path, commit: str, copy: Path, index: Path, hidden: AbstractSet[str] = frozenset()) -> list[Gap]:
    """Copy a commit with its submodules. The `hidden` files are omitted, since the change would seem to remove them."""
    options = ["-c", "core.sparseCheckout=false", "-c", "core.splitIndex=false", "-c", f"core.hooksPath={os.devnull}"]
    variables = {"GIT_INDEX_FILE": str(index), "GIT_LFS_SKIP_SMUDGE": "1"}
    _run_git(root, *options, "read-tree", "--no-recurse-submodules", commit, is_often_empty=True, **variables)
    names = sorted(hidden)
    for start in range(0, len(names), PATHS_MAX):
        _run_git(
            root,
            *options,
            "update-index",
            "--force-remove",
            "--",
            *names[start : start + PATHS_MAX],
            is_often_empty=True,
            **variables,
        )
    _run_git(root, *options, "checkout-index", "--all", "--force", f"--prefix={copy}/", is_often_empty=True, **variables)
    index.unlink(missing_ok=True)
    tree = _run_git(root, "ls-tree", "-rz", commit)
    _complete_copy(root, copy, {entry.partition("\t")[2] for entry in tree.split("\0") if entry} - hidden)
    former = _read_submodules(tree)
    current = _read_submodules(_run_git(root, "ls-files", "-z", "--stage"))
    gaps = []
    for name in former | current:
        folder = root / name
        if not (folder / ".git").exists():
            is_removed = name not in current and not any(folder.glob("*"))
            if former.get(name) != current.get(name) and not is_removed:
                gaps.append(_report_submodule(folder, "is not checked out", INIT_SUBMODULES))
        elif name in former:
            try:
                gaps += _copy_commit(folder, former[name], copy / name, index)
            except FailedRun:
                gaps.append(_report_submodule(folder, "lacks the commit of the base", "run `git fetch --unshallow` in it"))
                gaps += _copy_commit(folder, "HEAD", copy / name, index)
    return gaps


def _complete_copy(root: Path, copy: Path, names: AbstractSet[str]) -> None:
    """Make sure that a copy has all its files, and give it the content that Git LFS has fetched. Raises InvalidInput."""
    for name in names:
        try:
            status = os.lstat(f"{copy}/{name}")
        except FileNotFoundError:
            raise report_fault(blame_program("git", "has not written all files of the base"), "--base") from None
        may_be_pointer = stat.S_ISREG(status.st_mode) and status.st_size in POINTER_SIZES and name.endswith(CONTENT_SUFFIXES)
        if may_be_pointer and (stored := locate_lfs_object(copy / name)):
            with suppress(FileNotFoundError):
                shutil.copyfile(root / _run_git(root, "rev-parse", "--git-common-dir") / stored, copy / name)


def _read_submodules(listing: str) -> dict[str, str]:
    """Return the commit of each submodule in a listing of a tree or of the index."""
    return {found[2]: found[1] for found in map(SUBMODULE.fullmatch, listing.split("\0")) if found}


def _report_submodule(folder: Path, problem: str, fix: str) -> Gap:
    return _report_lack(MachineFault(f"the submodule {os.path.relpath(folder)} has changed, but {problem}", fix))


def _report_lack(fault: MachineFault) -> Gap:
    return fault.make_gap()._replace(kind=GapKind.UNREAD)


def _find_root(folder: Path) -> Path | None:
    for above in (folder, *folder.parents):
        if is_scratch(above):
            break  # The copy of a base is no part of the repository that has the temporary folder.
        if os.path.exists(above / ".git"):
            return above
    return None


def _run_git(folder: Path, *arguments: str, is_often_empty: bool = False, **variables: str) -> str:
    """Return the output of git, which is confirmed if it may be incomplete. Raises FailedRun and BrokenMachine."""
    command = ["git", "-C", str(folder), "-c", "core.fsmonitor=", *arguments]

    def run() -> bytes:
        try:
            return run_program(command, Limits(), variables | {"LC_ALL": "C"})
        except FailedRun as error:
            if arguments[0] in ("config", "merge-base") and error.code == 1 and not error.complaint:  # It has found nothing.
                return b""
            raise

    try:
        output = run()
        is_complete = output.endswith((b"\n", b"\0")) if output else is_often_empty
    except FailedRun:
        is_complete = False
    if not is_complete:
        output = confirm_run(run, ["git"], Limits(), str(folder))
    return os.fsdecode(output).removesuffix("\n")


@contextmanager
def enter_checkout(folder: Path) -> Iterator[None]:
    """Work in another checkout. Temporary files stay where they are, although `--out` may name that by a relative path."""
    temporary = tempfile.tempdir
    tempfile.tempdir = str(Path(tempfile.gettempdir()).absolute())
    try:
        with chdir(folder):
            yield
    finally:
        tempfile.tempdir = temporary
