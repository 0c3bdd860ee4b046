"""The entry point of `kubeproof manifests`: from the settings to one `Result` per application and event.

`prepare_applications` validates the settings and finds the applications in the given paths. An application is a Helm chart, a
kustomization, or a set of plain files. Each one is paired with its deployed version (`applications/discovery.py`, or
`pull_requests/base.py` for a pull request), rendered, and read into a `Problem` (`reading/`). When all have been read,
`planning/searches.py` hands each to `explanations/`, which explores it and explains the findings. If there are several
applications, invalid input in one does not stop the others.
"""

import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

import msgspec
from msgspec import structs

from kubeproof.conformance.manifests.applications.apart import note_apart
from kubeproof.conformance.manifests.applications.discovery import Versions, find_versions, name_some
from kubeproof.conformance.manifests.applications.joints import Joint, Member, Sharing, relates_applications, share_invariants
from kubeproof.conformance.manifests.applications.ledger import record, record_applications, record_values
from kubeproof.conformance.manifests.explanations.changed_lines import point_at_changes
from kubeproof.conformance.manifests.explanations.placeholders import Guesses
from kubeproof.conformance.manifests.explanations.results import (
    KIND,
    check_manifests,
    report_assessed,
    report_unrendered,
)
from kubeproof.conformance.manifests.explanations.values import ValuesFinder
from kubeproof.conformance.manifests.model.cluster.workloads import KINDS
from kubeproof.conformance.manifests.model.events import parse_event, resolve_aliases
from kubeproof.conformance.manifests.model.properties import PROPERTIES
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.planning.searches import (
    Prepared,
    Search,
    Searches,
    announce_errors,
    name_idle,
    note_omitted,
)
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.pull_requests.base import Base, render_application
from kubeproof.conformance.manifests.pull_requests.old_errors.proposal import Proposal
from kubeproof.conformance.manifests.pull_requests.old_errors.reading import read_change
from kubeproof.conformance.manifests.pull_requests.unread_changes import narrow_search
from kubeproof.conformance.manifests.reading.accepted import (
    EXTERNAL,
    LEFT_OUT,
    PSEUDO_PROPERTIES,
    Acceptance,
    record_application,
)
from kubeproof.conformance.manifests.reading.helm_upgrades import find_looked_up_sizes, find_undefined_kinds, look_up_deployed
from kubeproof.conformance.manifests.reading.hidden_values import add_computed, read_discreetly
from kubeproof.conformance.manifests.reading.left_out import (
    describe,
    is_accepted,
    list_event_names,
    report_application,
    report_refusal,
)
from kubeproof.conformance.manifests.reading.reading import (
    NAMED_MAX,
    Inputs,
    NoWorkload,
    OnlyLeftOut,
    OnlyPolicies,
    decode_rendered,
    read_inputs,
)
from kubeproof.conformance.manifests.repairs.targets import locate_fixes
from kubeproof.conformance.manifests.results.chart_demands import report_unused
from kubeproof.conformance.manifests.results.set_values import SetValues
from kubeproof.conformance.manifests.review.fields.release_names import shows_guessed_release
from kubeproof.conformance.manifests.review.risks import FACTS, OBJECTS_ACCEPTED, make_fact
from kubeproof.conformance.manifests.review.traffic import HAZARDS
from kubeproof.conformance.manifests.review.wiring import WIRING
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.details.manifests import ManifestsDetails
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.run.text.progress import show_position
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import NotReplaced
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import read_assignments
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Incomplete, Unavailable, Unevaluated
from kubeproof.conformance.systems.kubernetes.inputs.helm.values import add_values, find_chart
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import find_helm_version
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import GUESSED_RELEASE, run_command
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.demands import account_for_applications
from kubeproof.conformance.systems.kubernetes.invariants.static import explain_unapplied, list_resources, select_for
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.workers.executor import Executor


@dataclass(frozen=True, slots=True)
class _Check:
    """What all applications of some settings are checked with."""

    settings: Settings
    invariants: Sequence[Invariant]
    accepted: Sequence[Acceptance]
    out: str | None
    explorer: Explorer
    suggest: bool
    base: Base | None
    is_configured: bool
    applications: Sequence[Application]
    """All applications of the settings."""
    other_entries: Sequence[Application]
    """One application that stands for each other entry of the configuration."""

    @property
    def knows_deployed(self) -> bool:
        """Whether an application without a deployed version is a new one."""
        return bool(self.base or self.settings.deployed)

    def note_apart(self, inputs: Inputs, application: Application) -> Inputs:
        """Return the assessed inputs of an application with a remark for each invariant that may miss another one."""
        return note_apart(inputs, application, self.applications, self.other_entries)

    def find_set_values(self, inputs: Inputs) -> SetValues:
        """Return what the objects of an application have of the values of `--set`."""
        given = (manifest.value for _, manifest in chain(inputs.given, inputs.formerly_given))
        chart = inputs.application and inputs.application.chart
        paths = chain((origin.file for origin in inputs.origins.values()), chart.values if chart else ())
        return SetValues(read_assignments(self.settings.set, self.settings.set_string), given, paths, inputs.computed)

    def report_assessed(self, subject: str, inputs: Inputs) -> Result:
        """Return the result of an application of which only invariants were evaluated."""
        return self.find_set_values(inputs).conceal(report_assessed(subject, inputs, self.accepted))


def check_applications(
    settings: Settings,
    limits: Limits,
    invariants: Sequence[Invariant] = (),
    accepted: Iterable[Acceptance] = (),
    *,
    tell: Callable[[str], object] = lambda _: None,
    **options: Any,
) -> list[Result]:
    """Return a result for each event of each application. The `options` are those of `prepare_applications`.

    Raises InvalidInput, unless it concerns one application of several. `tell` then gets that error before any search starts.
    """
    prepared = prepare_applications(settings, limits, invariants, accepted, tell=tell, **options)
    announce_errors(prepared, tell)
    searches = Searches([prepared], limits)
    searches.run()
    searches.extend()
    [results] = searches.conclude()
    return name_idle(invariants, results, knows_deployed=bool(settings.deployed))


def prepare_applications(
    settings: Settings,
    limits: Limits,
    invariants: Sequence[Invariant] = (),
    accepted: Iterable[Acceptance] = (),
    *,
    out: str | None = None,
    executor: Executor | None = None,
    progress: Callable[[int, int], None] | None = None,
    tell: Callable[[str], object] | None = None,
    suggest: bool = True,
    base: Base | None = None,
    downloads: Downloads | None = None,
    is_configured: bool = False,
    other_entries: Sequence[str] = (),
) -> list[Prepared]:
    """Render and read all applications, and return their searches. Raises InvalidInput, unless it concerns one of several.

    With a `base`, only the applications that differ from it have results, and only their new violations count. If the check
    `is_configured` in a file, advice names the keys of that, and `other_entries` are the subjects of its further entries.
    """
    if base and base.is_trial:
        suggest = False
    if settings.deployed:
        base = None
    started = time.perf_counter()
    # Mistakes in the arguments are reported first, since rendering a chart and exploring it take time.
    settings = structs.replace(settings, events=[*map(resolve_aliases, settings.events)])
    for event in settings.events:
        parse_event(event)
    if settings.only_new and not (settings.deployed or base):
        problem = "expected the deployed version to compare with: give it with --from, or as `from` in kubeproof.toml"
        raise InvalidInput("--only-new", None, problem)
    for hazard in settings.forbid:
        if hazard not in (*HAZARDS, *PSEUDO_PROPERTIES):
            raise InvalidInput("--forbid", None, explain_unknown_value(hazard, [*HAZARDS, *PSEUDO_PROPERTIES]))
    names = [*PROPERTIES, *WIRING, *HAZARDS, *FACTS]
    for invariant in invariants:
        if invariant.name in names:
            raise invariant.make_error("expected another name: a property has this one already")
        names.append(invariant.name)
        for event in invariant.events:
            _require_event(event, invariant)
    invariants = [invariant.resolve() for invariant in invariants]
    try:
        if base:
            versions, sharing = base.find_changed(settings, limits, invariants)
        else:
            versions = find_versions(settings, limits, downloads)
            sharing = _share_invariants(versions, invariants, settings, limits)
        applications = [*base.discovered] if base else [new for new, _ in versions]
        olds = [old for _, old in versions if old]
        # The trial of a fix runs in a copy, which lacks the ignored folders of `charts`.
        unmet = [] if base and base.is_trial else report_unused(settings, applications, olds, limits)
    except LimitReached as limit:
        return [_report_limit(settings.subject, limit, started)]
    explorer = Explorer(executor, progress, tell)
    if base:
        explorer = base.explorer = base.explorer or explorer
    record(account_for_applications(invariants, applications))
    record_applications(new for new, _ in versions)
    if any(application.chart for application in applications):  # Helm takes it for the release, wherever the objects go.
        record_values("namespace", filter(None, [settings.namespace]))
    entries = [*map(Application, other_entries)]
    check = _Check(settings, invariants, [*accepted], out, explorer, suggest, base, is_configured, applications, entries)
    if len(versions) == 1 and not (base or versions[0][0].owner):
        return [*_prepare_application(check, settings.subject, *versions[0], limits), *unmet]
    return [*_prepare_several(check, versions, sharing, limits), *unmet]


def _share_invariants(versions: Versions, invariants: Sequence[Invariant], settings: Settings, limits: Limits) -> Sharing:
    """Return the joints of applications that are all checked. Raises LimitReached."""
    members = []
    for new, old in versions if any(map(relates_applications, invariants)) else ():
        if new.cluster:
            rendered = [side and render_application(side, settings, limits).application for side in (new, old)]
            members.append(Member(new.cluster, rendered[0], rendered[1], is_changed=True))
    return share_invariants(members, invariants, invariants, settings)


def _prepare_several(check: _Check, versions: Versions, sharing: Sharing, limits: Limits) -> list[Prepared]:
    settings, base = check.settings, check.base
    prepared: list[Prepared] = []
    empty: list[str] = []
    for number, (application, old) in enumerate(versions, 1):
        subject = settings.subject if settings.command else application.name
        show_position(f"reading application {number} of {len(versions)}")
        try:
            own = _prepare_application(check, subject, sharing.apply(application), old, limits)
        except OnlyPolicies:
            files = join_with_and(application.files[:NAMED_MAX]) or "them"
            lack = "has budgets, autoscalers or quotas, but no workload"
            fix = f"check {files} together with their workloads"
            doubt = Doubt(f"{name_application(subject)} {lack}", fixes=(fix,))
            prepared.append(report_gap(subject, KIND, Gap(GapKind.UNCHECKED, f"it {lack}: {fix}", doubts=(doubt,))))
        except NoWorkload:
            empty.append(subject)
        except InvalidInput as error:
            prepared.append(_report_invalid(subject, error, base))
        else:
            prepared += [_contain_errors(each, subject, base) for each in own]
    for joint in sharing.joints:
        try:
            own = _prepare_joint(check, joint, limits)
        except InvalidInput as error:
            own = [_report_invalid(joint.new.name, error, None)]
        prepared += [_contain_errors(each, joint.new.name, None) for each in own]
    show_position("")
    if base or (prepared and not empty):
        return prepared
    if not prepared:
        advice = "if they only refer to charts or other repositories, check those, or the output of `helm template`"
        raise InvalidInput(settings.subject, None, f"expected a workload, got none in {name_some(empty)}; {advice}")
    omitted = (f"without workloads, or accepted as {LEFT_OUT}: {name_some(empty)}",)
    return [each._replace(omitted=omitted) if isinstance(each, Search) else note_omitted(each, last=omitted) for each in prepared]


def _report_invalid(subject: str, error: InvalidInput, base: Base | None) -> Result:
    if base:
        base.checked.append(subject)
    return error.make_result(subject, KIND)


def _contain_errors(prepared: Prepared, subject: str, base: Base | None) -> Prepared:
    """Return a search whose invalid input becomes its result, and does not stop the others."""
    if isinstance(prepared, Result):
        return prepared
    search = prepared

    def run(limits: Limits) -> Sequence[Result]:
        try:
            return search.run(limits)
        except InvalidInput as error:
            return [_report_invalid(subject, error, base)]

    return search._replace(run=run)


def _read_versions(check: _Check, application: Application, old: Application | None, limits: Limits) -> Inputs:
    """Read an application. In a pull request, its old errors are set aside. Raises InvalidInput and LimitReached."""

    def read(settings: Settings, new: Application, old: Application | None) -> Inputs:
        own = partial(
            read_application, settings, limits, check.invariants, check.accepted, new, old, needs_workload=check.base is None
        )
        return read_discreetly(own, filter(None, [new, old]), limits)

    if check.base:
        return read_change(read, Proposal(application, old, check.settings, limits, check.accepted), check.base.folder)
    return read(check.settings, application, old)


def _prepare_joint(check: _Check, joint: Joint, limits: Limits) -> list[Prepared]:
    """Return the check of the invariants that relate some applications. Raises InvalidInput."""
    started = time.perf_counter()
    settings = structs.replace(check.settings, command=None, ignore_unknown_fields=True)
    check = replace(check, settings=settings, explorer=check.explorer.fork())
    inputs = decode_rendered(joint.new, settings, [*joint.invariants, *joint.former])
    if joint.old:
        inputs = inputs.add_deployed(decode_rendered(joint.old, settings, [*joint.invariants, *joint.former]))
    assessed = inputs.assess(joint.invariants, joint.former, settings.events, knows_deployed=check.knows_deployed)
    if assessed.assessment.searched:
        try:
            inputs = _adopt_assessment(_read_versions(check, joint.new, joint.old, limits), assessed)
        except LimitReached as limit:
            return [_report_limit(joint.new.name, limit, started)]
        except InvalidInput as error:  # The application that has the error reports it, and decides whether it counts.
            if not check.base:
                return [report_gap(joint.new.name, KIND, Gap(GapKind.UNREAD, f"its applications cannot be read: {error}"))]
            check.base.unchecked.append(f"{joint.new.name}: {error}")
            return []
    elif assessed.assessment.evaluated:
        inputs = replace(assessed, accepted=(*check.accepted, *assessed.accepted), has_workloads=False, application=joint.new)
        inputs = replace(inputs, assumptions=joint.new.assumptions)
    else:
        return []
    unseen = (f"the objects of {name_some(joint.unseen)}, which cannot be rendered",) if joint.unseen else ()
    not_modelled = (*unseen, *explain_unapplied(joint.invariants, inputs.assessment))
    inputs = replace(inputs, risks=(), lost=(), notes=(), forbidden=(), not_modelled=not_modelled)
    inputs = note_apart(inputs, joint.new, (), check.other_entries)
    try:
        inputs = add_computed(inputs, check.applications, limits)
    except LimitReached as limit:
        return [_report_limit(joint.new.name, limit, started)]
    return [
        Search(partial(_search, check, joint.new.name, joint.new, joint.old, inputs, has_only_invariants=True), check.explorer)
    ]


def _adopt_assessment(inputs: Inputs, assessed: Inputs) -> Inputs:
    places = {**assessed.origins, **inputs.origins}
    return replace(inputs, assessment=assessed.assessment, origins=places, accepted=inputs.accepted + assessed.accepted)


def _prepare_application(
    check: _Check, subject: str, application: Application, old: Application | None, limits: Limits
) -> list[Prepared]:
    settings, invariants, accepted, base = check.settings, check.invariants, check.accepted, check.base
    started = time.perf_counter()
    forbidden = settings.forbid if base else [*settings.forbid, LEFT_OUT]
    own = select_for(application, invariants)
    if base and application.name in base.reassessed:
        base.checked.append(subject)
        return [check.report_assessed(subject, check.note_apart(base.assessed[application.name], application))]
    try:
        inputs = _read_versions(check, application, old, limits)
        if old and not old.error:
            undefined = find_undefined_kinds(
                inputs, old, base.folder if base else Path(), base.render_current(limits) if base else (), limits
            )
            inputs = replace(inputs, risks=(*inputs.risks, *undefined))
    except (Unavailable, NoWorkload) as error:
        gaps = [error.gap] if isinstance(error, OnlyLeftOut) else []
        if isinstance(error, Incomplete | Unevaluated) or (isinstance(error, Unavailable) and LEFT_OUT in forbidden):
            gaps += report_application(application, error, accepted)
        if base and not gaps:
            base.unchecked.append(f"{name_application(subject)}: {error}")
        if results := report_unrendered(
            subject, _add_refusals(Inputs((), accepted=tuple(accepted), gaps=tuple(gaps)), application, accepted)
        ):
            return [*results]
        if base and (assessed := base.assessed.get(application.name)) and assessed.assessment.has_new_findings:
            return [check.report_assessed(subject, add_computed(assessed, [application], limits))]
        if own and isinstance(error, NoWorkload) and not old:
            inputs = decode_rendered(render_application(application, settings, limits).application, settings, own)
            inputs = add_computed(inputs, [application], limits).assess(own, own, (), knows_deployed=check.knows_deployed)
            if inputs.assessment.findings or (inputs.assessment.evaluated and not isinstance(error, OnlyPolicies)):
                return [check.report_assessed(subject, check.note_apart(inputs, application))]
        raise error if isinstance(error, NoWorkload) else NoWorkload(*error.args) from None
    except LimitReached as limit:
        return [_report_limit(subject, limit, started)]
    except InvalidInput as error:
        raise _advise_values(application, error) from None
    inputs = _add_refusals(replace(inputs, forbidden=forbidden), application, accepted)
    for acceptance in inputs.accepted:
        # A misspelt name would otherwise silently accept nothing.
        _require_known(
            acceptance, [*PROPERTIES, *WIRING, *HAZARDS, *FACTS, *PSEUDO_PROPERTIES, *[each.name for each in invariants]]
        )
    if (out := check.out) is not None:
        try:
            Path(out).mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise InvalidInput("--out", None, f"cannot create {out}: {error.strerror}") from None
    if base and (assessed := base.assessed.get(application.name)):
        inputs = _adopt_assessment(inputs, assessed)
    elif own:
        former = select_for(old, base.invariants) if base and old else own
        inputs = inputs.assess(own, former, settings.events, knows_deployed=check.knows_deployed and not inputs.base_error)
    inputs = replace(inputs, not_modelled=(*explain_unapplied(own, inputs.assessment), *inputs.not_modelled))
    inputs = check.note_apart(inputs, application)
    if base:
        inputs = narrow_search(inputs, application, settings)
    record_application(inputs.origins, inputs.accepted)
    check = replace(check, explorer=check.explorer.fork())
    search = Search(partial(_search, check, subject, application, old, inputs), check.explorer)
    return [search._replace(conclude=partial(_count_coverage, base, subject, inputs)) if base else search]


def _search(
    check: _Check,
    subject: str,
    application: Application,
    old: Application | None,
    inputs: Inputs,
    limits: Limits,
    *,
    has_only_invariants: bool = False,
) -> list[Result]:
    """Return a result for each event of an application that has been read. Raises InvalidInput."""
    settings, base = check.settings, check.base
    started = time.perf_counter()
    problem = Problem(
        inputs.objects,
        inputs.old,
        tuple(inputs.assessment.searched),
        single_replicas=settings.single_replicas,
        strict=settings.strict,
        scores=settings.scores,
        seed=settings.seed,
        release=inputs.choice.model,
        minor=inputs.choice.unmodelled_minor,
        former_choice=inputs.former_choice,
        change=inputs.change,
        forbidden=tuple(name for name in dict.fromkeys(settings.forbid) if name in HAZARDS),
        deployer=inputs.deployer,
        has_invented_nodes=inputs.has_invented_nodes,
        former_invariants=inputs.assessment.former,
        written=inputs.assessment.written.new,
        formerly_written=inputs.assessment.written.old,
        is_configured=check.is_configured,
        scales_up=True,
        has_only_invariants=has_only_invariants,
        accepted_if_slow=tuple(sorted({entry.property for entry in inputs.accepted if entry.if_slow})),
        accepted=tuple(sorted({entry.property for entry in inputs.accepted} & {each.name for each in check.invariants})),
    )
    events = [*dict.fromkeys(settings.events)]
    finder = _create_finder(settings, limits, check.invariants, application, None if inputs.old is None else old, inputs)
    set_values = check.find_set_values(inputs)
    try:
        results = check_manifests(
            subject,
            inputs,
            problem,
            events,
            limits,
            only_new=settings.only_new or base is not None,
            out=check.out,
            explorer=check.explorer,
            suggest=check.suggest,
            finder=finder,
            set_values=set_values,
        )
    except LimitReached as limit:
        return [_report_limit(subject, limit, started)]
    except InvalidInput as error:  # The exploration knows objects by their names only.
        where, line, problem_ = error.args
        problem_ = set_values.hide(problem_)
        error.args = where, line, problem_
        error.gist = set_values.hide(error.gist)
        origins = [origin for ref, origin in inputs.origins.items() if str(ref) == where]
        raise origins[0].make_error(f"{where}: {problem_}") if len(origins) == 1 else error from None
    if not has_only_invariants and any("failover" in list_event_names(event) for event in events):
        # The model of failover takes a while to import, and no default event needs it.
        from kubeproof.conformance.manifests.planning.failover_hazards import add_hazards

        results = add_hazards(results, inputs, limits)
    results = point_at_changes(results, inputs, base.folder if base else None)
    candidates = locate_fixes(results, inputs)
    if base:
        for patch, ways in candidates.items():
            # A diff is an output, too. The repairs know a suggestion by the patch that its result shows.
            discreet = [edits for edits in ways if all(set_values.hide(edit.text) == edit.text for edit in edits)]
            base.candidates.setdefault(subject, {})[set_values.hide(patch)] = discreet
    return [*map(set_values.conceal, results)]


def _add_refusals(inputs: Inputs, application: Application, accepted: Sequence[Acceptance]) -> Inputs:
    """Add the deployer's refusals as facts and gaps, unless the user accepts this very application. Raises InvalidInput."""
    # A pattern is written for what cannot be rendered, such as remote charts, and must not let a broken sync pass.
    if not application.refusals or is_accepted(application, LEFT_OUT, [entry for entry in accepted if entry.name]):
        return inputs
    risks = [*inputs.risks]
    gaps = [*inputs.gaps]
    for refusal in application.refusals:
        if refusal.is_certain:
            ref = refer_to(application.owner) if application.owner else refusal.cause
            location = Location(refusal.file, refusal.line or 1)
            fact = make_fact(OBJECTS_ACCEPTED, ref, location, refusal.problem, ("refused", refusal.field), refusal.cause)
            risks.append(fact._replace(fix=refusal.fix))
        else:
            gaps += report_refusal(application, refusal, accepted)
    return replace(inputs, risks=tuple(risks), gaps=tuple(gaps))


def _count_coverage(base: Base, subject: str, inputs: Inputs, results: list[Result]) -> list[Result]:
    """Tell the base what was checked of an application, and return its results. If its change is left out, none holds."""
    owners = [describe(owner) for owner in inputs.left_out if owner.ref in inputs.changed]
    reasons = "\n".join(gap.reason for result in results if result.verdict is Verdict.UNKNOWN for gap in result.gaps)
    base.unchecked += [f"{owner} in {name_application(subject)}" for owner in owners if owner not in reasons]
    if _is_change_left_out(inputs):
        for result in filter(None, results):
            if isinstance(result.details, ManifestsDetails):
                base.warnings += [warning for warning in result.details.warnings or () if warning not in base.warnings]
        results = [result for result in results if not result]
    verdicts = {result.verdict for result in results}
    if Verdict.VIOLATED in verdicts or verdicts == {Verdict.HOLDS}:
        base.checked.append(subject)
    return results


def _is_change_left_out(inputs: Inputs) -> bool:
    """Whether all changed owners of pods are left out, or all changed objects if no such owner is among them."""
    if inputs.former_choice:  # Another release is a change for all objects.
        return False
    left_out = {owner.ref for owner in inputs.left_out if not owner.events}
    built_in = {kind.name for kind in BY_RESOURCE.values()}
    custom = {ref for ref in left_out if ref.kind not in built_in} | {stand_in.owner for stand_in in inputs.stand_ins}
    owners = {ref for ref in inputs.changed if ref.kind in (*KINDS, "CronJob") or ref in custom}
    return bool(inputs.changed) and left_out.issuperset(owners or inputs.changed)


def _create_finder(
    settings: Settings,
    limits: Limits,
    invariants: Sequence[Invariant],
    application: Application,
    old: Application | None,
    inputs: Inputs,
) -> ValuesFinder | None:
    """Return what turns suggestions into values, if the manifests come from a chart on this machine."""

    def render_folder(values: Json) -> Sequence[Json]:
        return read_application(settings, limits, invariants, (), application, old, values).objects

    def render_command(command: str, values: Json) -> Sequence[Json]:
        with add_values(command, values) as longer:
            changed = msgspec.structs.replace(settings, command=longer)
            return read_application(changed, limits, invariants, (), application, old).objects

    is_unnamed = _is_release_guessed(application) or shows_guessed_release(inputs.objects)
    guesses = Guesses(is_unnamed, is_unnamed and not (application.namespace or settings.namespace))
    if application.chart:
        return ValuesFinder(Path(application.chart.folder), inputs.objects, render_folder, guesses)
    if settings.command and (chart := find_chart(settings.command)):
        return ValuesFinder(chart, inputs.objects, partial(render_command, settings.command), guesses)
    return None


def _runs_installed_helm(application: Application) -> bool:
    """Whether the command `helm` deploys an application. Flux and Argo CD bring their own."""
    return bool(application.chart) and (not application.owner or application.is_of_helmfile)


def _is_release_guessed(application: Application) -> bool:
    return application.chart is not None and application.chart.release == GUESSED_RELEASE


def _advise_values(application: Application, error: InvalidInput) -> InvalidInput:
    """Add advice to an error in a template. Many charts render an incomplete object until they get their values."""
    where, line, problem = error.args
    chart = application.chart
    if isinstance(error, NotReplaced):  # The cause is the deployed version, and not a missing value.
        return error
    if chart is None or chart.values or chart.inline or not Path(where).is_relative_to(Path(chart.folder, "templates")):
        return error
    advice = "correct the template, or give the values that it needs with --values, or as `values` in kubeproof.toml"
    return InvalidInput(where, line, f"{problem}; {advice}")


def _report_limit(subject: str, limit: LimitReached, started: float) -> Result:
    return report_gap(subject, KIND, limit.make_gap(), seconds=time.perf_counter() - started)


def read_application(
    settings: Settings,
    limits: Limits,
    invariants: Sequence[Invariant],
    accepted: Iterable[Acceptance],
    application: Application,
    old: Application | None,
    values: Mapping[str, Any] | None = None,
    *,
    needs_workload: bool = True,
) -> Inputs:
    """Render and read an application. A chart gets these further values. Raises InvalidInput and LimitReached."""
    printed = [run_command(settings.command, limits)] if settings.command else []
    rendered = [*printed, *application.render(limits, values, settings.namespace)]
    deployed = old.render(limits, None, settings.namespace) if old else []
    read = partial(
        read_inputs,
        limits=limits,
        deployed=deployed,
        nodes=Nodes(settings.nodes, settings.zones, settings.node_size),
        namespace=application.namespace or settings.namespace,
        accepted=[*accepted, *_declare_services(application)],
        resources=list_resources(invariants),
        is_strict=not settings.ignore_unknown_fields,
        kinds=settings.kinds,
        deployer=application.deployer,
        unscaled=application.unscaled,
        needs_workload=needs_workload,
        formerly_unscaled=old.unscaled if old else (),
        release=application.choice or settings.release,
        former_release=old.choice if old else None,
        is_release_guessed=_is_release_guessed(application),
        helm=settings.helm or (find_helm_version() if _runs_installed_helm(application) else None),
    )
    try:
        inputs = read(rendered)
    except NotReplaced:
        if not (informed := look_up_deployed(application, rendered, deployed, limits)):
            raise
        rendered = [informed]
        inputs = read(rendered)
    if looked_up := find_looked_up_sizes(application, inputs, limits):
        inputs = read(rendered, unscaled=application.unscaled | looked_up)
    if old and old.omission:
        inputs = replace(inputs, base_error=old.omission)
    skipped = [f"files that are no manifests: {name_some(application.skipped)}"] if application.skipped else []
    if application.undeployed:
        skipped.append(f"what neither Flux nor Argo CD deploys: {name_some(application.undeployed)}")
    assumptions = (*application.assumptions, *inputs.assumptions)
    if application.chart and inputs.choice.is_reported and inputs.choice != application.choice:
        assumptions += (f"the chart is rendered for the default version of Kubernetes; give --release {inputs.choice.label}",)
    return replace(inputs, application=application, assumptions=assumptions, not_modelled=(*inputs.not_modelled, *skipped))


def _declare_services(application: Application) -> list[Acceptance]:
    reason = "another application deploys it"
    return [Acceptance(EXTERNAL, reason, None, *ref) for ref in application.cluster_services]


def _require_known(acceptance: Acceptance, properties: Collection[str]) -> None:
    if acceptance.property not in properties:
        raise acceptance.make_error(explain_unknown_value(acceptance.property, properties))
    _require_event(acceptance.event or "install", acceptance)


def _require_event(event: str, entry: Acceptance | Invariant) -> None:
    try:
        parse_event(event)
    except InvalidInput as error:
        raise entry.make_error(error.args[2]) from None
