"""Gets the files of a commit with the user's git, and so with the user's credentials.

git follows a redirect only on the same host, follows no submodule by itself, and runs no hook or filter. Its own folder, which
may record a URL with a token, is temporary.
"""

import os
import posixpath
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import Address, hide_credentials, parse_address
from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_versions import choose_version
from kubeproof.conformance.systems.kubernetes.inputs.remote.programs import Program, ProgramError, Route
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import FILE_BYTES, DownloadError, TimeIsUp, Transfer

COMMIT = re.compile(r"[0-9a-f]{40}")
SHORT_COMMIT = re.compile(r"[0-9a-f]{7,39}")
REFERENCE = re.compile(r"^([0-9a-f]{40})\t(\S+?)(?:\^\{\})?$", re.MULTILINE)
"""A line of `git ls-remote`. That of an annotated tag is followed by one with its commit."""
SETTINGS = (
    f"core.hooksPath={os.devnull}",
    "core.fsmonitor=",
    "core.autocrlf=false",
    "fetch.unpackLimit=1",
    "maintenance.auto=false",
    "gc.auto=0",
)
REMOTE = "kubeproof"
REDIRECT = re.compile(r"returned error: 30\d")
VARIABLES = {"GIT_ALLOW_PROTOCOL": "https:http:ssh:git", "GIT_TERMINAL_PROMPT": "0", "LC_ALL": "C"}
OF_CHECKOUT = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_OBJECT_DIRECTORY", "GIT_NAMESPACE")
"""In a hook, these lead to the user's own repository."""


class GitRepository:
    """A remote repository, whose versions are commits."""

    def __init__(self, address: Address, transfer: Transfer, *, has_submodules: bool) -> None:
        self.identity = f"git {address.anonymous_url} {has_submodules}"
        self._address = address
        self._transfer = transfer
        self._has_submodules = has_submodules

    def resolve(self, wanted: str, _kept: str | None, /) -> str:
        """Return the commit of a branch, a tag or a range of tags."""
        if COMMIT.fullmatch(wanted):
            return wanted
        wanted = wanted or "HEAD"
        options = [] if wanted == "HEAD" or wanted.startswith("refs/") else ["--heads", "--tags"]
        with self._make_clone() as clone:
            commits: dict[str, str] = {
                name: commit
                for commit, name in REFERENCE.findall(_require_complete(self._contact(clone, ["ls-remote", *options])))
            }
        for name in wanted, f"refs/tags/{wanted}", f"refs/heads/{wanted}":
            if name in commits:
                return commits[name]
        if SHORT_COMMIT.fullmatch(wanted):
            return wanted
        if tag := choose_version([name.removeprefix("refs/tags/") for name in commits if name.startswith("refs/tags/")], wanted):
            return commits[f"refs/tags/{tag}"]
        raise DownloadError("it has no such branch or tag")

    def download(self, commit: str, target: Path, /) -> None:
        """Write the files of a commit into a folder, without the links that lead out of it."""
        self._check_out(commit, target, 0)
        for path in [*filter(Path.is_symlink, target.rglob("*"))]:
            if not Path(os.path.realpath(path)).is_relative_to(target):
                path.unlink()

    def _check_out(self, commit: str, target: Path, size: int) -> int:
        """Write a commit and its submodules. Return the size of the download, which has had `size` before."""
        submodules = {}
        with self._make_clone() as clone:
            self._fetch(clone, commit)
            listing = _require_complete(self._run(clone, "ls-tree", "-rlz", commit))
            paths = []
            for entry in filter(None, listing.split("\0")):
                fields, _, path = entry.partition("\t")
                paths.append(target / path)
                _, kind, name, length = fields.split()
                size += FILE_BYTES + (int(length) if length.isdecimal() else 0)
                if kind == "commit" and self._has_submodules:
                    submodules[path] = name
            self._transfer.check(size)
            self._run(clone, f"--work-tree={target}", "read-tree", "--no-recurse-submodules", "--reset", "-u", commit)
            if not all(map(os.path.lexists, paths)):
                raise DownloadError("git has not written all its files")
            urls = self._read_submodules(clone, commit) if submodules else {}
        addresses = {path: self._locate_submodule(urls[path]) for path in sorted(submodules.keys() & urls)}
        self._transfer.hosts.require_listed(addresses.values())
        for path, address in addresses.items():
            if Path(os.path.realpath(target / path)) != target / path:
                raise DownloadError("it has a submodule behind a symbolic link")
            submodule = GitRepository(address, self._transfer, has_submodules=True)
            size = submodule._check_out(submodules[path], target / path, size)
        return size

    def _fetch(self, clone: Path, commit: str) -> None:
        fetch = ["fetch", "--quiet", "--no-recurse-submodules"]
        try:
            self._contact(clone, [*fetch, "--no-tags", "--depth=1"], commit)
        except ProgramError:  # No server takes an abbreviated commit, and some take none at all.
            self._contact(clone, [*fetch, "--tags"], "refs/heads/*:refs/remotes/origin/*")

    def _read_submodules(self, clone: Path, commit: str) -> dict[str, str]:
        """Return the URL of each submodule by its path."""
        listing = self._run(clone, "config", "-z", "--no-includes", f"--blob={commit}:.gitmodules", "--list")
        values = dict(entry.partition("\n")[::2] for entry in _require_complete(listing).split("\0"))
        return {path: values.get(f"{key.removesuffix('path')}url", "") for key, path in values.items() if key.endswith(".path")}

    def _locate_submodule(self, url: str) -> Address:
        if url.startswith(("./", "../")):
            url = self._address._replace(path=posixpath.normpath(f"{self._address.path}/{url}")).url
        if address := parse_address(url):
            return address
        raise DownloadError("it has a submodule whose URL names no host")

    @contextmanager
    def _make_clone(self) -> Iterator[Path]:
        with make_scratch_folder() as scratch:
            clone = Path(scratch)
            self._run(clone, "init", "--quiet", "--bare", "--template=")
            (clone / "info").mkdir()
            (clone / "info/attributes").write_text("* -filter\n")  # That of LFS would contact a host that the commit names.
            yield clone

    def _contact(self, clone: Path, command: list[str], *references: str) -> str:
        """Run a command on the remote repository."""
        route = self._find_route(clone)
        if route is None:  # ssh and git's own protocol have no redirects, and the user's settings of ssh choose the way.
            self._transfer.hosts.require_responsive(self._address)
            self._transfer.hosts.enforcements.add("url")
            try:
                return self._run(clone, *command, "--", self._address.url, *references)
            except TimeIsUp:
                self._transfer.hosts.silent.add(self._address.host)
                raise

        def list_arguments(redirects: str, proxy: str) -> list[str]:
            # The proxy of a remote overrides any other that the user has configured.
            settings = [f"remote.{REMOTE}.url={self._address.url}", f"remote.{REMOTE}.proxy={proxy}"]
            return [*_list_options(clone, *settings, f"http.followRedirects={redirects}"), *command, "--", REMOTE, *references]

        git = self._open_git(clone)
        try:
            return git.download(partial(list_arguments, "false"), route)
        except ProgramError as error:
            if not REDIRECT.search(error.output):
                raise
        # The repository was renamed. git would take the user's `http.extraHeader` along to another host.
        return git.download(partial(list_arguments, "initial"), route._replace(leaks_to_any_host=True))

    def _find_route(self, clone: Path) -> Route | None:
        """Return where the user's `insteadOf` and `http.proxy` lead, unless that is no URL of HTTP."""
        url = _require_complete(self._run(clone, "ls-remote", "--get-url", "--", self._address.url)).strip()
        if not url.lower().startswith(("http://", "https://")):
            return None
        origin = parse_address(hide_credentials(url))
        if origin is None:
            raise DownloadError("your settings of git turn it into a malformed URL")
        with suppress(ProgramError):  # It is not set.
            return Route(origin, configured_proxy=self._run(clone, "config", "--get-urlmatch", "http.proxy", str(origin)).strip())
        return Route(origin)

    def _run(self, clone: Path, *arguments: str) -> str:
        return self._open_git(clone).run([*_list_options(clone), *arguments])

    def _open_git(self, clone: Path) -> Program:
        variables = {name: text for name, text in os.environ.items() if name not in OF_CHECKOUT} | VARIABLES
        return Program("git", variables, clone, self._transfer, _read_complaint)


def _require_complete(output: str) -> str:
    if not output.endswith(("\n", "\0")):
        raise DownloadError("the output of git is empty or incomplete")
    return output


def _list_options(clone: Path, *settings: str) -> list[str]:
    return [f"--git-dir={clone}", *[word for setting in (*SETTINGS, *settings) for word in ("-c", setting)]]


def _read_complaint(errors: str) -> str:
    """Return git's reason without the server's text and without URLs, into which `insteadOf` may have put a token."""
    found = re.search(r"^fatal: (remote error|.{1,1000})", errors, re.MULTILINE)
    reason = re.sub(r"\S*(?:://|@)\S*[^\s:]", "<URL>", found[1]).rstrip(".") if found else "it gives no reason"
    return f"git has failed: {reason}"
