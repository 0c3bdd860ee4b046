"""`--node FOLDER`. The checkouts are copies of the published libraries, which the shipped adapters have downloaded."""

import re
import shlex
import shutil
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.nodes.catalogue import digest_program, is_checkout
from kubeproof.conformance.nodes.checkouts import build_checkout
from kubeproof.conformance.nodes.conversation import Conversation
from kubeproof.conformance.nodes.programs import ETCD, HASHICORP, Program
from kubeproof.conformance.nodes.protocol import Event, Message, Step, encode_canonically
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.scenario import require_no_program
from tests.blocks import read_block
from tests.commands import run
from tests.test_documentation import environment
from tests.timing import TIMEOUT_S

MODULES = {ETCD: "go.etcd.io/raft/v3", HASHICORP: "github.com/hashicorp/raft"}
VOTES_AGAIN = ("raft.go", "r.Vote == None", "true")

Checkout = Callable[[Program], Path]


def needs(program: Program) -> pytest.MarkDecorator:
    return pytest.mark.skipif(not (shutil.which("go") and program.is_built()), reason=f"needs Go, and {program.name}")


def ask_go(folder: Path, *words: str) -> str:
    return subprocess.run(["go", *words], cwd=folder, capture_output=True, text=True, check=True).stdout.strip()


@pytest.fixture(scope="module")
def builds(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """One cache for all tests, since Go compiles a package again if it is in another folder."""
    return tmp_path_factory.mktemp("cache")


@pytest.fixture
def check_out(builds: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Checkout:
    """Builds within this process go to the cache of the tests. They are linked without data for debuggers, which is faster."""
    monkeypatch.setattr("kubeproof.conformance.nodes.checkouts.locate_cache_folder", builds.joinpath)
    monkeypatch.setenv("GOFLAGS", "-ldflags=-s", prepend=" ")
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))

    def copy(program: Program) -> Path:
        published = Path(ask_go(program.sources, "list", "-m", "-f", "{{.Dir}}", MODULES[program]))
        checkout = tmp_path / "my raft"
        for path, text in read_tree(published).items():  # The published files and folders are read-only.
            (checkout / path).parent.mkdir(parents=True, exist_ok=True)
            (checkout / path).write_bytes(text)
        return checkout

    return copy


def read_tree(folder: Path) -> dict[Path, bytes]:
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def edit(checkout: Path, file: str, old: str, new: str) -> None:
    text = (checkout / file).read_text()
    assert old in text
    (checkout / file).write_text(text.replace(old, new))


def plant(checkout: Path, method: str, statement: str) -> None:
    """Put a statement at the beginning of a method of hashicorp/raft."""
    [signature] = re.findall(rf"^func \(.*\) {method}\(.*", (checkout / "raft.go").read_text(), re.MULTILINE)
    edit(checkout, "raft.go", signature, f"{signature}\n{statement}")


@contextmanager
def converse(checkout: Path) -> Iterator[Conversation]:
    """Talk to a sole voter that leads."""
    options = {"long_run": True, "elected": True, "spares": 1}
    talk = Conversation(shlex.quote(str(build_checkout(str(checkout)))), 2, options, TIMEOUT_S)
    try:
        yield talk
    finally:
        talk.end()


def take_steps(talk: Conversation, *steps: Step) -> str | None:
    """Start a member anew, and return the panic of the last step."""
    started, *responses = talk.exchange([talk.encode_init(1), *map(encode_canonically, steps)])
    talk.check_init_response(started)
    return talk.decode_step_response(responses[-1]).panic


def search(node: str | Path) -> Result:
    return explore("raft-elections", ["terms=1"], Limits(), How(node=str(node)))


def test_another_folder_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match="expected the top folder of a checkout of etcd-io/raft, hashicorp/raft or tikv"):
        search(tmp_path)


@pytest.mark.parametrize(
    ("files", "problem"),
    [(("go.mod", "rawnode.go"), "go.mod: expected a line"), (("Cargo.toml", "src/raw_node.rs"), "Cargo.toml: expected valid")],
)
def test_a_checkout_without_a_name_is_refused(files: tuple[str, ...], problem: str, tmp_path: Path) -> None:
    (tmp_path / "src").mkdir()
    for file in files:
        (tmp_path / file).write_text("[")
    with pytest.raises(InvalidInput, match=problem):
        build_checkout(str(tmp_path))


@pytest.mark.parametrize(
    ("marks", "file", "text", "field"),
    [
        ("go.mod rawnode.go", "raftpb/raft.pb.go", "type Entry struct {\n\tcache int\n\tTerm, Age uint64\n}", "Entry.Age"),
        ("go.mod replication.go fsm.go", "log.go", "type Log struct {\r\n\t// Old, New\r\n\tAge int\r\n}", "Log.Age"),
        ("Cargo.toml src/raw_node.rs", "proto/proto/eraftpb.proto", "message Entry {\n  uint64 age = 9;\n}", "Entry.age"),
    ],
)
def test_a_field_that_the_adapter_would_lose_is_refused(marks: str, file: str, text: str, field: str, tmp_path: Path) -> None:
    for path in (*marks.split(), file):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text)
    with pytest.raises(InvalidInput, match=f"supports .* would lose the new field {field} of {file}$"):
        build_checkout(str(tmp_path))


def test_only_the_command_line_names_a_checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / ETCD.name).mkdir()
    assert [is_checkout(name) for name in (".", ETCD.name, f"./{ETCD.name}", "missing")] == [True, False, True, False]
    with pytest.raises(InvalidInput, match="--node with a command"):
        require_no_program(".")


@pytest.mark.long
@needs(ETCD)
def test_a_checkout_is_searched_as_the_shipped_adapter_is_and_built_again_after_a_change(check_out: Checkout) -> None:
    checkout = check_out(ETCD)
    files = read_tree(checkout)
    ours, theirs = search(ETCD.name), search(checkout)
    assert (theirs.verdict, theirs.details["distinct"]) == (Verdict.HOLDS, ours.details["distinct"])
    assert read_tree(checkout) == files

    first = digest_program(str(checkout))
    (checkout / "new_test.go").write_text("no code")
    assert digest_program(str(checkout)) == first

    edit(checkout, *VOTES_AGAIN)
    assert digest_program(str(checkout)) != first
    assert search(checkout).property == "votes_once"


@pytest.mark.long
@needs(ETCD)
def test_a_cache_within_the_checkout_is_no_part_of_its_sources(check_out: Checkout, monkeypatch: pytest.MonkeyPatch) -> None:
    checkout = check_out(ETCD)
    monkeypatch.setattr("kubeproof.conformance.nodes.checkouts.locate_cache_folder", (checkout / "cache").joinpath)
    # Only the copy of the sources matters, which precedes the compiler.
    monkeypatch.setattr(
        "kubeproof.conformance.nodes.checkouts._compile", lambda _library, build, adapter: (adapter / build.output).touch()
    )
    assert build_checkout(str(checkout)) == build_checkout(str(checkout))
    assert [*(checkout / "cache").rglob("rawnode.go")]


@pytest.mark.long
@needs(HASHICORP)
def test_a_deadlock_is_a_panic_and_spares_the_next_member(check_out: Checkout) -> None:
    checkout = check_out(HASHICORP)
    plant(checkout, "verifyLeader", "select {}")
    read, restart = Step(Event("read", 1)), Step(Event("restart"))
    request = Step(sender=2, message=Message(1, "TimeoutNow", {"type": "TimeoutNow"}))
    with converse(checkout) as talk:
        assert take_steps(talk, read, request) == "the library's main goroutine is blocked, and does not respond to TimeoutNow"
        assert take_steps(talk, read, restart) == "a goroutine of the library is blocked, so it does not shut down"
        assert take_steps(talk, read) is None
        assert take_steps(talk, restart) is None


@pytest.mark.long
@needs(HASHICORP)
@pytest.mark.parametrize(
    ("statement", "problem"), [('panic("planted")', "standard error: panic: planted$"), ('fmt.Println("here")', "got here$")]
)
def test_a_panic_or_a_print_during_the_start_is_quoted(statement: str, problem: str, check_out: Checkout) -> None:
    checkout = check_out(HASHICORP)
    plant(checkout, "runLeader", statement)
    with converse(checkout) as talk, pytest.raises(InvalidInput, match=problem):
        take_steps(talk, Step(Event("restart")))


@pytest.mark.long
@needs(ETCD)
@pytest.mark.parametrize(
    ("file", "old", "new", "panic"),
    [
        (
            "log_unstable.go",
            "(u.entries, ents...)",
            "(u.entries, ents[0], ents[0])",
            "the unstable log has entry 1 in place of 2",
        ),
        (
            "rawnode.go",
            "HasReady() bool {",
            "HasReady() bool {\nif rn.raft.Term > 0 { return true }",
            "the library has another Ready after each one",
        ),
    ],
    ids=["gap", "loop"],
)
def test_a_gap_in_the_log_or_an_endless_loop_is_blamed_on_the_library(file, old, new, panic, check_out):
    checkout = check_out(ETCD)
    edit(checkout, file, old, new)
    talk = Conversation(shlex.quote(str(build_checkout(str(checkout)))), 1, {"long_run": True}, TIMEOUT_S)
    try:
        assert take_steps(talk, Step(Event("campaign"))) == panic
    finally:
        talk.end()


@pytest.mark.long
@needs(ETCD)
def test_the_compilers_error_is_shown(check_out: Checkout) -> None:
    checkout = check_out(ETCD)
    (checkout / "mine.go").write_text("package raft\n\nvar a = missing\nvar b = lacking\n")
    with pytest.raises(
        InvalidInput, match=r"etcd-io/raft does not build \(.* 3\.6, 3\.7 and main\): mine\.go:3:9: undefined: missing$"
    ):
        build_checkout(str(checkout))


@pytest.mark.long
@pytest.mark.parametrize("program", [pytest.param(each, marks=needs(each), id=each.name) for each in MODULES])
def test_a_fork_may_have_another_name(program: Program, check_out: Checkout) -> None:
    checkout = check_out(program)
    for path in (checkout / "go.mod", *checkout.rglob("*.go")):
        if not path.name.endswith(".pb.go"):  # Its descriptors begin with their lengths.
            path.write_text(path.read_text().replace(MODULES[program], "example.com/fork"))
    assert explore("raft-one-candidate", [], Limits(), How(node=str(checkout))).verdict is Verdict.HOLDS


@pytest.mark.long
@needs(HASHICORP)
def test_another_api_gets_the_supported_versions(check_out: Checkout) -> None:
    checkout = check_out(HASHICORP)
    edit(checkout, "api.go", "func (r *Raft) DemoteVoter(", "func (r *Raft) Demote(")
    with pytest.raises(InvalidInput, match=r"supports \(1\.7, 1\.8 and main\), .* m\.raft\.DemoteVoter undefined"):
        build_checkout(str(checkout))


@pytest.mark.long
@needs(ETCD)
@pytest.mark.parametrize("code", [0, pytest.param(1, marks=pytest.mark.slow)])
def test_the_recipe_for_ci_passes_the_release_and_fails_a_bug(code: int, check_out: Checkout, tmp_path: Path) -> None:
    """`--walks` shortens the command, which would take minutes."""
    checkout = check_out(ETCD)
    if code:
        edit(checkout, *VOTES_AGAIN)
    steps = yaml.safe_load(read_block("docs/exploring-nodes.md", "runs-on"))["jobs"]["kubeproof"]["steps"]
    [command] = [step["run"] for step in steps if step.get("run", "").startswith("kubeproof ")]
    words = [*shlex.split(command), "--walks", "30" if code else "5"]
    done = run(words[1:], checkout, environment(tmp_path))
    assert (done.returncode, done.stdout.startswith("VIOLATED")) == (code, code == 1), done.stdout + done.stderr
