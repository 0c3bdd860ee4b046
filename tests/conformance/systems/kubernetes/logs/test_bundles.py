"""A bundle gets the verdicts of the plain files in it, whatever else it has. Those files are the oracle."""

import gzip
import io
import json
import random
import tarfile
import zipfile

import pytest

from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading import archives
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.systems.etcd.histories.test_report import OPERATIONS, WATCH
from tests.conformance.systems.jepsen.test_jepsen import TXN
from tests.conformance.systems.kubernetes.logs.test_exports import SOUND, UNFENCED, lines


def log_terms(*terms):
    return lines(
        {"level": "info", "ts": f"2026-03-02T10:00:0{second}Z", "msg": f"a1 became follower at term {term}"}
        for second, term in enumerate(terms)
    )


def print_list(kind, *specs):
    metadata = [{"name": f"n{at}", "namespace": "a", "uid": f"u{at}", "resourceVersion": str(at)} for at in (901, 902)]
    items = [{"metadata": each, "spec": spec} for each, spec in zip(metadata, specs, strict=False)]
    listed = {"kind": f"{kind}List", "apiVersion": "v1", "metadata": {"resourceVersion": "990"}, "items": items or None}
    return json.dumps(listed, indent=4) + "\n"


RISING = log_terms(2, 3, 4)
FALLING = log_terms(2, 4, 3)
OBJECT = '{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p","resourceVersion":"7"}}\n'
ODD = {"manifest": OBJECT.replace("resourceVersion", "uid"), "applied": f"note: |\n  {OBJECT}", "cut": "{\nno end"}


def encode(content):
    return content.encode() if isinstance(content, str) else content


def pack_zip(files):
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, content in files.items():
            archive.writestr(zipfile.ZipInfo(name), content, zipfile.ZIP_DEFLATED)
    return packed.getvalue()


def pack_tar(files, *headers):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, content in files.items():
            header = tarfile.TarInfo(name)
            header.size = len(content)
            archive.addfile(header, io.BytesIO(encode(content)))
        for header in headers:
            archive.addfile(header)
    return packed.getvalue()


def print_dump(files):
    mark = "==== {} logs for container c of pod kube-system/{} ====\n".format
    logs = "".join(mark("START", name) + text + mark("END", name) for name, text in files.items())
    return print_list("Node") + logs + print_list("Pod")


def print_minikube(files):
    return "".join(f"\n==> {name} [0123456789ab] <==\n{text}\n" for name, text in files.items())


ARCHIVES = {
    "zip": pack_zip,
    "tar.gz": lambda files: gzip.compress(pack_tar({f"./bundle/{name}": text for name, text in files.items()})),
    "tar in zip": lambda files: pack_zip({"inner.tar": pack_tar(files)}),
}
BUNDLES = ARCHIVES | {
    "nested": lambda files: pack_tar({"version": "1", "inner.zip": pack_zip(files)}),
    "dump": print_dump,
    "dump of PowerShell": lambda files: print_dump(files).replace("\n", "\r\n").encode("utf-16"),
    "dump in zip": lambda files: pack_zip({"version": "1", "dump.txt": print_dump(files)}),
    "minikube": print_minikube,
    "older minikube": lambda files: print_minikube(files).replace("==> ", "* \n* ==> "),
}


@pytest.fixture
def check(tmp_path):
    def check_content(content, name="input"):
        (tmp_path / name).write_bytes(encode(content))
        return check_file(str(tmp_path / name), None, Limits())

    return check_content


def quote_evidence(result):
    return [read_text(each.file).splitlines()[each.line - 1] for each in result.details.evidence]


@pytest.mark.parametrize("pack", BUNDLES.values(), ids=BUNDLES)
@pytest.mark.parametrize(
    ("log", "verdict"),
    [(RISING, "holds"), (FALLING, "violated"), (lines(SOUND), "holds"), (lines(UNFENCED), "violated")],
    ids=["rising", "falling", "sound", "unfenced"],
)
def test_a_bundle_has_the_verdicts_and_the_evidence_of_its_log(check, pack, log, verdict):
    result = check(pack({**ODD, "server": log}))
    plain = check(log, "plain")
    assert (result.verdict, result.details.properties) == (verdict, plain.details.properties)
    assert quote_evidence(result) == quote_evidence(plain)
    assert all(name in " ".join(result.details.skipped_files) for name in ODD)


@pytest.mark.parametrize("pack", BUNDLES.values(), ids=BUNDLES)
@pytest.mark.parametrize(("events", "verdict"), [(SOUND, "unknown"), (UNFENCED, "violated")], ids=["sound", "unfenced"])
def test_an_audit_log_is_checked_up_to_an_invalid_line(check, pack, events, verdict):
    result = check(pack({"etcd": RISING, "server": lines([*events, events[0] | {"verb": 7}])}))
    assert (result.verdict, result.details.properties["monotone_term"]) == (verdict, "holds")
    assert "verb: expected" in result.message


@pytest.mark.parametrize(
    "odd", [gzip.compress(RISING.encode())[:20], b"7z\xbc\xaf\x27\x1c\0\4", b"PK\3\4"], ids=["gz", "7z", "zip"]
)
def test_a_part_that_cannot_be_opened_is_a_gap(check, odd):
    result = check(pack_zip({"etcd": RISING, "node/odd": odd}))
    assert result.details.properties["monotone_term"] == "unknown"
    assert "node/odd: expected" in result.message


def test_invalid_lists_are_named_and_are_no_gap(check):
    lists = {f"{number}.json": print_list("Pod", {}).replace('"n901"', "[]") for number in range(6)}
    result = check(pack_zip({"etcd": RISING, **lists}))
    assert (result.verdict, result.details.skipped_files) == ("holds", [*lists])


@pytest.mark.parametrize("log", [OBJECT + FALLING, FALLING + OBJECT], ids=["before", "after"])
def test_an_object_in_a_log_does_not_hide_the_log(check, log):
    assert check(log).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("address", "verdict"), [("***HIDDEN***", "holds"), ("10.0.0.1", "violated")])
def test_redacted_addresses_are_not_equal(check, address, verdict):
    assert check(pack_zip({"etcd": RISING, "services": print_list("Service", *[{"clusterIP": address}] * 2)})).verdict == verdict


def test_the_two_copies_of_kind_are_one_log(check):
    files = {
        f"cp/containers/etcd-cp_kube-system_etcd-{'a' * 64}.log": RISING,
        "cp/pods/kube-system_etcd-cp_1f/etcd/0.log": RISING,
    }
    details = check(pack_zip(files)).details
    assert (details.events, details.skipped_files) == (3, [])


@pytest.mark.parametrize("pack", ARCHIVES.values(), ids=ARCHIVES)
def test_the_folders_of_other_formats_may_be_archives(check, pack):
    report = check(pack({"client-1/operations.json": lines(OPERATIONS), "client-2/watch.json": lines([WATCH])}))
    store = check(pack({"history.edn": TXN.format("[5]"), "jepsen.log": "text"}))
    assert (report.verdict, report.details.properties["watch_reliable"]) == ("holds", "holds")
    assert (store.verdict, store.details.skipped_files) == ("holds", ["jepsen.log"])


def test_members_can_be_named_and_bundles_merged(check, tmp_path):
    check(pack_zip({"a/etcd": RISING, "b/etcd": FALLING}), "logs.zip")
    check(lines(SOUND), "audit.log")
    assert check_file(f"{tmp_path}/logs.zip/b/etcd", None, Limits()).verdict is Verdict.VIOLATED
    assert check_file(f"{tmp_path}/logs.zip/c", None, Limits()).verdict is Verdict.INVALID
    merged = check_merged([f"{tmp_path}/logs.zip/a", f"{tmp_path}/audit.log"], None, Limits())
    assert (merged.verdict, merged.details.events) == ("holds", 3 + len(SOUND))


def test_names_create_nothing_and_links_are_not_followed(check, tmp_path):
    (tmp_path / "outside").write_text(FALLING)
    link = tarfile.TarInfo("link")
    link.type = tarfile.SYMTYPE
    link.linkname = str(tmp_path / "outside")
    result = check(pack_tar({"../outside": RISING, str(tmp_path / "new"): "text", "x" * 300: ""}, link))
    assert result.verdict is Verdict.HOLDS
    assert "link" in result.details.skipped_files
    assert sorted(path.name for path in tmp_path.iterdir()) == ["input", "outside"]
    assert (tmp_path / "outside").read_text() == FALLING


@pytest.mark.parametrize("other", ["./etcd", "etcd/below"])
def test_a_member_does_not_hide_its_namesake(check, other):
    assert check(pack_tar({"etcd": FALLING, other: "text"})).verdict is Verdict.VIOLATED
    assert check(pack_tar({"etcd": pack_zip(ODD), other: FALLING})).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("pack", [pack_zip, pack_tar])
@pytest.mark.parametrize(("limit", "value"), [("MAX_BYTES", 300), ("MAX_MEMBERS", 1), ("MAX_DEPTH", 1)])
def test_an_archive_past_a_limit_is_refused(check, monkeypatch, pack, limit, value):
    monkeypatch.setattr(archives, limit, value)
    result = check(pack({"inner": pack({"a": RISING, "b": RISING})}))
    assert result.verdict is Verdict.INVALID
    assert "expected an archive with at most" in result.message


def test_compressed_members_count_with_their_unpacked_size(check, monkeypatch):
    monkeypatch.setattr(archives, "MAX_BYTES", 5000)
    result = check(pack_zip({"etcd": RISING, "large.gz": gzip.compress(b"text\n" * 10_000)}))
    assert result.verdict is Verdict.UNKNOWN
    assert "large.gz: expected an archive with at most" in result.message


@pytest.mark.parametrize("size", [1024, 1200, 1600])
def test_a_truncated_tar_archive_is_checked_as_far_as_it_goes(check, size):
    assert check(pack_tar({"a": RISING, "b": RISING})[:size]).verdict is Verdict.UNKNOWN
    assert check(pack_tar({"a": FALLING, "b": "text" * 99})[:size]).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("name", ARCHIVES)
@pytest.mark.parametrize("count", [10, pytest.param(600, marks=pytest.mark.slow)])
def test_damage_never_makes_a_violation_hold(check, name, count):
    packed = ARCHIVES[name]({"audit": lines(SOUND), "etcd": FALLING})
    choices = random.Random(1)
    for _ in range(count):
        damaged = bytearray(packed)
        damaged[choices.randrange(len(packed))] = choices.randrange(256)
        assert check(damaged).verdict is not Verdict.HOLDS


@pytest.mark.parametrize(
    "line",
    [
        '[2026/03/02 10:00:00.054 +00:00] [INFO] [raft.rs:1] ["became leader at term 6"] [term=6] [raft_id=4] [region_id=2]',
        "[2026-03-02 10:00:00,425] INFO [RaftManager id=1] Completed transition to Leader(localId=1, epoch=1)",
        "2026-03-02 10:00:00,425 INFO Node <group/a:7848> become leader of group, term=1, conf=a:7848, oldConf=.",
    ],
    ids=["TiKV", "KRaft", "JRaft"],
)
def test_an_election_of_another_library_is_a_gap(check, line):
    for result in (check(line), check(pack_zip({"etcd": RISING, "other": line}))):
        assert result.verdict is Verdict.UNKNOWN
        assert "raft-facts" in result.message


def test_a_bracket_before_a_time_is_no_json(check):
    assert "jq" not in check("[2026-03-02 10:00:00,425] INFO started\n").message
