"""Gives a saved counterexample of `explore` or `prove` its verdict, for `kubeproof check`.

Most models have no trace checker, so the Run is replayed. The verdict of `kubeproof replay` is about the reproduction, whereas
this one is about the system: `violated` if the violation occurs again. What a file merely claims is never a finding.
"""

from shlex import quote

from msgspec import structs

from kubeproof.conformance.nodes.catalogue import is_program
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide, report_gap
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Citation
from kubeproof.conformance.run.results.details.replay import ReplayDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import SPECIFICATION, Event, Header, RunReader
from kubeproof.conformance.scenarios.own_model import is_own
from kubeproof.conformance.scenarios.replay import REPLAY, replay

ADVICE = "change the system or its settings so that these steps cannot happen, and explore or prove it again"


def needs_model(header: Header) -> bool:
    """Return whether a Run is a path of a model or a specification in a user's file."""
    return is_own(header.system) or header.system == SPECIFICATION


def check_counterexample(path: str, header: Header, limits: Limits, model: str | None) -> Result:
    """Replay a counterexample. A Run names no code to execute, so without the user's code the verdict is `unknown`."""
    details = CheckDetails(format="run", events=0, line=None, evidence=[], assumptions=0, properties={})
    if command := _suggest_command(path, header, model):
        details.events = sum(1 for _ in RunReader[Event](path))
        reason = f"these steps can only be checked with your code: run `{command}`"
        return report_gap(path, "check", Gap(GapKind.UNREAD, reason), details)

    result = replay(path, limits, model=model if needs_model(header) else None)
    replayed = result.get_details(ReplayDetails)
    details |= CheckDetails(events=replayed.events, line=replayed.line, release=replayed.release)
    if result.input_error:
        where, line, problem, _ = result.input_error
        return InvalidInput(where, line, problem).make_result(path, "check", details)
    if result.verdict is Verdict.VIOLATED:
        return InvalidInput(path, None, f"the Run does not happen again: {result.message}").make_result(path, "check", details)

    account = Account(gaps=[*result.gaps])
    details.evidence = replayed.evidence
    details.sentences = replayed.sentences
    if replayed.reproduced:
        found = [replayed.reproduced, *(replayed.also_reproduced or ())]
        account.findings += [Finding(each.property, each.message) for each in found]
        details.citation = Citation.STEPS
        details.violations = [structs.replace(each, advice=each.advice or ADVICE) for each in found]
    elif result.verdict is Verdict.HOLDS:  # It was saved by hand, and none of its states has a violation or a hazard.
        account.checked.append(REPLAY)
    return decide(account).make_result(path, "check", details, seconds=result.seconds)


def _suggest_command(path: str, header: Header, model: str | None) -> str | None:
    """Return the command that names the user's code, if the Run needs some that was not given."""
    node = header.options.get("node")
    if isinstance(node, str) and is_program(node):
        return f"kubeproof replay {quote(path)} --node COMMAND"
    if needs_model(header) and model is None:
        return f"kubeproof check {quote(path)} --model FILE.py"
    return None
