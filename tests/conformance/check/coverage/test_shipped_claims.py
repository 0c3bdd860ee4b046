"""The files of traces/specifications/. `verify --shipped` checks what they claim."""

import gzip
import re

from kubeproof.conformance.check.check import detect_format
from kubeproof.conformance.check.coverage.claims import FOLDER, list_recorded, load_claims
from kubeproof.conformance.commands.verify.checks import list_validations
from kubeproof.conformance.commands.verify.designs import PACKAGE, list_logs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models import catalogue

RECORDINGS = sorted(path for path in FOLDER.glob("*/**/*") if path.is_file())


def test_each_file_of_claims_is_about_a_specification():
    assert {path.stem for path in FOLDER.glob("*.yaml")} <= {*catalogue.NAMES}


def test_all_that_the_table_counts_is_checked():
    assert list_recorded() == [name for name in catalogue.NAMES if load_claims(catalogue.load(name)).recordings]


def test_verify_checks_a_sample_when_it_is_quick():
    job = list_validations(is_quick=True)["validate/job"](Limits())
    assert job.verdict is Verdict.HOLDS
    assert job.message == "13 of 29 actions occur, 1 of 55 guards reject an edit"


def test_each_recording_is_used_and_is_of_a_real_format():
    claims = [load_claims(catalogue.load(name)) for name in list_recorded()]
    used = {(FOLDER / file).resolve() for each in claims for recording in each.recordings for file in recording.files}
    used |= {path.resolve() for design in (PACKAGE / "models/designs").glob("[a-z]*.py") for path in list_logs(design.stem)}
    assert {path.resolve() for path in RECORDINGS} <= used
    first_files = {FOLDER / recording.files[0] for each in claims for recording in each.recordings if not recording.replayed}
    assert [path.name for path in first_files if detect_format(str(path), Limits()) is None] == []


def test_the_recordings_are_small_and_name_no_local_path():
    assert sum(path.stat().st_size for path in RECORDINGS) < 800_000
    for path in RECORDINGS:
        text = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
        assert not re.search(rb'"/(home|root|tmp|work)/', text), path.name
