"""The three checks of each design in models/designs: its proof, its exploration on the reference, and its real audit logs.

They run what a user's design gets from `prove`, `explore` and `check --spec`. A row of components.py adds a design to the job.
"""

import os
import shutil
import time
from collections import Counter
from dataclasses import replace
from importlib import import_module
from pathlib import Path

from msgspec import UNSET, structs

from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.proofs.custom import prove_file
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import restore_account
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.scenarios.designs import explore_design_file
from kubeproof.models.typed_store import Design


def locate_design(name: str) -> Path:
    """Return the file of a design. Its samples are beside it."""
    return PACKAGE / "models/designs" / f"{name}.py"


def load_design(name: str) -> Design:
    """Return the declarations of a design."""
    design: Design = import_module(f"kubeproof.models.designs.{name}").design
    return design


def list_logs(name: str) -> list[Path]:
    """Return the real logs of a design. Those of `cron_jobs` are cron-jobs.log.gz, and any such as cron-jobs-late.log.gz."""
    stem = name.replace("_", "-")
    return [path for pattern in (f"{stem}.log.gz", f"{stem}-*.log.gz") for path in sorted((FOLDER / "audit").glob(pattern))]


def prove_shipped(name: str, limits: Limits) -> list[Result]:
    """Return a result for each property, goal and hazard, named as those of the other specifications are."""
    file = str(locate_design(name))
    results = prove_file(file, None, ProofOptions(advises_on_hazards=False), limits)
    return [replace(result, subject=result.subject.replace(file, name)) for result in results]


def explore_shipped(name: str, limits: Limits) -> Result:
    """Explore the reference within the default bounds. It must reach each hazard, whose counterexample is then not kept."""
    # If Z3 refutes any other property, its proof fails the job.
    result = replace(explore_design_file(str(locate_design(name)), limits, refuted=()), subject=name)
    if not result:
        return result
    details = result.get_details(ExplorationDetails)
    for hazard in details.observable or ():
        shutil.rmtree(Path(str(hazard.run)).parent)
    return replace(result, details=structs.replace(details, observable=UNSET, design=UNSET))


def check_logs(name: str, limits: Limits) -> Result:
    """Check each real log. Together they must take each decision, and confirm each hazard."""
    started = time.perf_counter()
    subject = f"traces of {name}"
    design = load_design(name)
    paths = list_logs(name)
    account = Account()
    taken = Counter[str]()
    confirmed = set[str]()
    for path in paths:
        result = check_against(str(locate_design(name)), [str(path)], None, limits)
        if not result:
            return result
        details = result.get_details(CheckDetails)
        account.checked += restore_account(result).checked
        taken.update(details.actions or {})
        confirmed.update(excused.property for excused in details.excused or ())
    lacks = [f"no real log takes the decision {label}" for label, count in taken.items() if not count]
    unconfirmed = design.hazards.keys() - confirmed - design.goals.keys()  # No log shows that a goal stays false.
    lacks += [f"no real log confirms the hazard {hazard}" for hazard in sorted(unconfirmed)]
    account.gaps += [Gap(GapKind.UNCHECKED, lack) for lack in (lacks if paths else [f"{name} has no real log"])]
    decision = decide(account)
    message = decision.explain() or f"each decision occurs, and they confirm {format_count(len(confirmed), 'hazard')}"
    details = CheckDetails(spec=name, recordings=len(paths), recorded_files=[os.path.relpath(path, PACKAGE) for path in paths])
    return decision.make_result(subject, "check", details, message=message, seconds=time.perf_counter() - started)
