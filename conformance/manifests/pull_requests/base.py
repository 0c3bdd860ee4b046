"""Compares what a repository deploys with what it deployed at another commit, for `kubeproof verify --base`.

The base is discovered and rendered in a copy of that commit, with its own configuration and values. That copy is the working
directory meanwhile, so both sides have the same relative paths and names. An application whose objects are equal is not explored,
unless its release has changed. One that cannot be rendered counts as unchanged if all its files and its owner are.
"""

import os
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from difflib import SequenceMatcher
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubeproof.conformance.manifests.applications.discovery import (
    Versions,
    discover_all,
    is_covered,
    is_excluded,
    name_some,
    select_wanted,
)
from kubeproof.conformance.manifests.applications.joints import Member, Sharing, share_invariants
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.pull_requests.affected import describe_omission, find_unaffected, may_omit_workloads
from kubeproof.conformance.manifests.pull_requests.changed_files import WIDEN, ChangedFiles
from kubeproof.conformance.manifests.pull_requests.chart_tests import count_differences, move_to_base
from kubeproof.conformance.manifests.pull_requests.checkout_faults import explain_unchecked, find_pointers
from kubeproof.conformance.manifests.pull_requests.moved import Moves
from kubeproof.conformance.manifests.reading.accepted import LEFT_OUT, WITHDRAWN, Acceptance, advise_acceptance, format_entry
from kubeproof.conformance.manifests.reading.changing import NOT_PRUNED
from kubeproof.conformance.manifests.reading.left_out import is_accepted, refer_to_application, report_application
from kubeproof.conformance.manifests.reading.reading import Inputs, decode_rendered
from kubeproof.conformance.manifests.repairs.edits import Edits
from kubeproof.conformance.manifests.review.risks import RENDERED
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.manifests import BaseDetails, Fate, ManifestWarning
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.machine import MachineFault
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import ADOPTION_ADVICE
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import has_annotation
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.digests import digest_files
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.following import has_owners
from kubeproof.conformance.systems.kubernetes.inputs.gitops.neighbours import list_offered
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore, Incomplete, Unavailable, Unevaluated
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import read_parts
from kubeproof.conformance.systems.kubernetes.inputs.mending.placeholders import fill_placeholders, needs_values, read_values
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import SUFFIXES, Manifest, get_mapping, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
from kubeproof.conformance.systems.kubernetes.inputs.rendering.confirming import BrokenMachine
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import get_doubt, run_command
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import enter_checkout, find_checkout
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.static import (
    Assessment,
    explain_idle,
    list_changed,
    list_handed_over,
    select_for,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

SCHEDULES = ("interval", "retryInterval", "timeout", "dependsOn", "healthChecks", "project", "syncPolicy", "ignoreDifferences")
"""The fields of owners and sources that say when and how manifests are applied, but not which."""
UNREACHED = object()
"""The content of an application that is not rendered, since no changed file reaches it."""


class Rendering(NamedTuple):
    """An application that no longer needs its files."""

    application: Application
    content: object
    """What must be equal if it is unchanged."""
    workloads: frozenset[Ref] = frozenset()


class _Pair(NamedTuple):
    """Both versions of an application of an entry."""

    settings: Settings
    new: Application
    old: Application | None
    is_changed: bool


class Base:
    """The base of a pull request, in `folder`, from which some `files` differ.

    `former` are the entries of `manifests` there, and `current` those here.
    """

    def __init__(
        self,
        ref: str,
        folder: Path,
        files: Sequence[Path],
        former: Sequence[Settings],
        current: Sequence[Settings],
        downloads: Downloads,
    ) -> None:
        self.ref = ref
        self.folder = folder
        self.files = files
        self._former = former
        self._current = current
        self._files = ChangedFiles(files, folder)
        self._pairs: list[_Pair] = []
        self._dropped = [entry for entry in former if entry not in current]
        self._working_directory = Path.cwd()
        self._checkout = find_checkout(Path())
        self._store = ChartStore(
            [*dict.fromkeys(name for entry in current for name in entry.charts)], downloads, may_postpone=True
        )
        self.downloads = downloads
        self._rendered: dict[str, list[Rendering]] = {}
        self._excluded_faults: Counter[MachineFault] = Counter()
        self._file_faults: list[MachineFault] = []
        self._application_faults: list[MachineFault] = []
        self._paired: set[int] = set()
        self._unchanged: list[Rendering] = []
        self._changed: list[str] = []
        self._untested: dict[str, list[str]] = {}
        """The test values that are not checked, by the reason."""
        self._forbids_removal = any(WITHDRAWN in entry.forbid for entry in current)
        self.checked: list[str] = []
        """The changed applications that were checked."""
        self.unchecked: list[str] = []
        """The changed applications and objects that neither side can check, each with the reason."""
        self.warnings: list[ManifestWarning] = []
        """The warnings of the applications that have no result."""
        self.gaps: list[Gap] = []
        """The gaps that belong to no application."""
        self.explorer: Explorer | None = None
        """That of the first entry. Others may render the same objects."""
        self.invariants: Sequence[Invariant] = ()
        """The invariants of the base."""
        self.discovered: Sequence[Application] = ()
        """The applications of the latest entry, changed or not."""
        self.assessed: dict[str, Inputs] = {}
        """Some of those, with what the invariants say of all their objects."""
        self.reassessed: set[str] = set()
        """Those of them that need nothing more: only an invariant that needs no search has changed."""
        self.candidates: dict[str, dict[str, list[Edits]]] = {}
        """The edits that may make each suggestion, by the subject of its result and its patch."""
        self.is_trial = False
        """Whether it only tests some edits, so that violations need no fixes."""

    def restart(self, edited: Iterable[Path]) -> Base:
        """Return a comparison for the working directory, which is a copy with `edited` files. It repeats no work of this one."""
        files = [file for file in dict.fromkeys([*self.files, *edited]) if not self._is_untouched([file])]
        other = Base(self.ref, self.folder, files, self._former, self._current, self.downloads)
        other._working_directory = self._working_directory
        other._checkout = self._checkout
        other._file_faults = self._file_faults
        other._application_faults = self._application_faults
        other._store = self._store
        other.is_trial = True
        other.gaps = self.gaps
        other.explorer = self.explorer
        for key, renderings in self._rendered.items():
            # An edit of a common base reaches applications that the change does not.
            if all(self._is_untouched(old.application.list_sources()) for old in renderings if old.content is UNREACHED):
                other._rendered[key] = renderings
        return other

    @throttle_collector()
    def find_changed(self, settings: Settings, limits: Limits, invariants: Sequence[Invariant]) -> tuple[Versions, Sharing]:
        """Return the applications of an entry that have changed, and their joints. Raises InvalidInput and LimitReached."""
        applications = self._discover(settings, limits)
        for application in applications:
            if is_excluded(application.name, settings):
                self._files.add_reader(application, "excluded")
        applications = select_wanted(applications, settings)
        names = {application.name for application in applications}
        entries = [settings] if settings in self._former else self._dropped
        unreached = {each.name: each.list_sources() for each in applications if self._is_unreached(each, settings, invariants)}
        candidates = [old for entry in entries for old in self._render_entry(entry, limits, unreached.items())]
        skipped = {old.application.name for old in candidates if old.content is UNREACHED}
        versions: Versions = []
        self.assessed.clear()
        self.reassessed.clear()
        renderings = [
            Rendering(each, UNREACHED) if each.name in skipped else render_application(each, settings, limits)
            for each in applications
        ]
        former = [old.application for old in candidates]
        omissions = {old.part_of: str(old.error) for old in former if old.part_of and old.error and old.name not in names}
        moves = Moves(former, [new.application for new in renderings])
        # An entry that the pull request adds may name what the base has deployed already.
        olds = [_match(new, candidates, names) or _match(new, self._render_entry(settings, limits), names) for new in renderings]
        sharing = share_invariants(_list_members(renderings, olds, candidates), invariants, self.invariants, settings)
        reads_all = bool(sharing.joints or list_changed(invariants, self.invariants))
        if not self._confirm_downloads(zip(renderings, olds, strict=True), limits, reads_all=reads_all):
            for entry in (*entries, settings):
                self._rendered.pop(repr(entry), None)
            return self.find_changed(settings, limits, invariants)
        self.discovered = applications
        self._paired.update(map(id, olds))
        for found, rendering, matched in zip(map(sharing.apply, applications), renderings, olds, strict=True):
            old = self._compare_test(found, rendering, matched, former, settings, limits) if found.is_test else matched
            if old and old.application.name in omissions:
                old = old._replace(application=replace(old.application, omission=omissions[old.application.name]))
            refusals = tuple(_list_new_refusals(found, old.application if old else None, former))
            for refusal in moves.list_unadopted(rendering.application, old.application if old else None):
                if refusal.is_certain:
                    refusals += (refusal,)
                else:
                    self.warnings.append(ManifestWarning(refusal.problem, refusal.file, refusal.line, advice=ADOPTION_ADVICE))
            staying = tuple(moves.list_staying(rendering.application, old.application)) if old else ()
            application = replace(found, refusals=refusals, neighbours=(*found.neighbours, *staying))
            new = rendering._replace(application=replace(rendering.application, refusals=refusals))
            if staying and not new.application.error:
                new = render_application(application, settings, limits)
            is_same = old and old.content == new.content and not refusals
            assessment = self._assess(new, old, settings, select_for(application, invariants))
            if is_same and assessment != Assessment():
                is_same = False
                if assessment and not assessment.searched:
                    self.reassessed.add(application.name)
                else:
                    self.assessed.pop(application.name, None)
            is_whole = assessment is None or assessment.needs_all_workloads
            is_early = application.awaited and self._is_untouched(application.awaited)
            is_changed = not (is_same or is_early or (not settings.command and self._has_surfaced(application, old)))
            self._pairs.append(_Pair(settings, new.application, old.application if old else None, is_changed))
            if not is_changed:
                self._unchanged.append(new)
                continue
            self._changed.append(application.name)
            for refusal in found.refusals:
                if refusal not in refusals:
                    self.unchecked.append(f"the sync of {application.name}, as in the base: {refusal.problem}")
            if old:
                application = application.advance()
            if not application.files and needs_values((old or new).application):
                versions.append(self._fill_placeholders(application, new, old, settings, limits))
            elif not (old and old.application.owner) and (hidden := _find_hidden(application, former, applications)):
                versions.append((application, hidden))
            elif old is None:
                versions.append((application, None))
            elif is_whole or not may_omit_workloads(application, settings):
                versions.append((application, old.application))
            else:
                versions.append(_omit_unaffected(new.application, old.application))
            if found.is_test and (reason := self._explain_untested(new.application, versions[-1][1])):
                self._untested.setdefault(reason, []).append(versions.pop()[0].name)
        return versions, sharing

    def _discover(self, settings: Settings, limits: Limits) -> list[Application]:
        """Return all applications of an entry. An owner is rendered before its name shows that it is excluded."""
        applications = discover_all(settings, limits, self._store, self._checkout)
        for application in applications:
            if isinstance(application.error, BrokenMachine) and is_excluded(application.name, settings):
                self._excluded_faults[application.error.fault] += 1
        return applications

    def _confirm_downloads(self, pairs: Iterable[tuple[Rendering, Rendering | None]], limits: Limits, *, reads_all: bool) -> bool:
        """Ask the hosts about what the change reaches, and return whether all of that was rendered from current downloads."""
        answers = []
        for new, old in pairs:
            postponed = [confirm for side in (new, old) if side for confirm in side.application.postponed]
            if postponed and (reads_all or not self._has_same_inputs(new, old)):
                answers += [confirm(limits) for confirm in postponed]
        return all(answers)

    def _has_same_inputs(self, new: Rendering, old: Rendering | None) -> bool:
        """Equal objects do not suffice, since a chart that was published again may read a value which the cached one ignores."""
        if old is None or old.content != new.content or _describe_owner(old.application) != _describe_owner(new.application):
            return False
        return self._is_untouched(new.application.sources)

    def _compare_test(
        self,
        test: Application,
        new: Rendering,
        old: Rendering | None,
        former: Sequence[Application],
        settings: Settings,
        limits: Limits,
    ) -> Rendering | None:
        """Return the version of the base with which a chart's test values are compared. It may get today's values."""
        assert test.chart
        if old and old.application.name == test.name and self._is_untouched([*map(Path, test.chart.values)]):
            return old
        same_chart = [each for each in former if each.chart and each.chart.folder == test.chart.folder]
        moved = move_to_base(test, [old.application] if old else same_chart)
        if moved is None:
            return old
        with enter_checkout(self.folder):
            other = render_application(moved, settings, limits)
        if old is None or other.content == new.content:
            return other
        return min(other, old, key=lambda each: count_differences(new.application, each.application))

    def _explain_untested(self, new: Application, old: Application | None) -> str:
        """Return why a chart is not checked with some test values. They only show what a change of the chart does."""
        if old is None:
            return "test values are only used to compare two versions of a chart, and this chart is new"
        if old.error and not (get_doubt(old.error) and new.error):
            return f"the base cannot be rendered with these test values: {old.error}"
        for pair in self._pairs[:-1] if new.error else ():
            if pair.is_changed and pair.old and not pair.old.error and str(pair.new.error) == str(new.error):
                return f"the build fails as that of {pair.new.name} does"
        return ""

    def render_current(self, limits: Limits) -> Iterator[Application]:
        """Yield the applications after the change with their objects, also those that it does not reach. Raises LimitReached."""
        for pair in self._pairs:
            yield pair.new if pair.new.manifests is not None else render_application(pair.new, pair.settings, limits).application

    def _is_unreached(self, application: Application, settings: Settings, invariants: Sequence[Invariant]) -> bool:
        """Whether a chart or overlay by itself has all its inputs as in the base. Owners are rendered for their neighbours."""
        if application.manifests is not None or settings.command or settings not in self._former:
            return False
        if not (application.chart or (application.kustomization and read_parts(Path(application.kustomization)).is_complete)):
            return False
        if list_changed(select_for(application, invariants), select_for(application, self.invariants)):
            return False
        return self._is_untouched(application.list_sources())

    def _assess(
        self, new: Rendering, old: Rendering | None, settings: Settings, invariants: list[Invariant]
    ) -> Assessment | None:
        """Evaluate the invariants whose result may have changed. Return None if that fails; the ordinary check says why."""
        former = select_for(old.application, self.invariants) if old else invariants
        handed = [[each.value for each in list_handed_over(side.application, invariants)] for side in (old or new, new)]
        is_same = old and old.content == new.content and handed[0] == handed[1]
        if is_same:
            invariants = list_changed(invariants, former)
        if not invariants:
            return Assessment()
        try:
            inputs = decode_rendered(new.application, settings, [*invariants, *former])
            if old:
                before = inputs if is_same else decode_rendered(old.application, settings, [*invariants, *former])
                inputs = inputs.add_deployed(before)
            inputs = inputs.assess(invariants, former, settings.events, knows_deployed=True)
            self.assessed[new.application.name] = inputs
        except InvalidInput:
            return None
        return inputs.assessment

    def report(
        self,
        subject: str,
        accepted: Sequence[Acceptance],
        idle: Sequence[Invariant],
        faults: Sequence[MachineFault],
        limits: Limits,
    ) -> Iterator[Result]:
        """Yield the result of the comparison, if anything was compared.

        The `idle` invariants were evaluated on nothing. `faults` are those of this machine that the run has recorded.
        """
        if not (self._changed or self._unchanged or self.gaps):
            return
        present = {*self._changed, *[each.application.name for each in self._unchanged]}
        unpaired = [old.application for found in self._rendered.values() for old in found if id(old) not in self._paired]
        removed = {old.name: old for old in unpaired if old.name not in present and not old.part_of}
        account = Account(["compared_with_base"], gaps=[*self.gaps])
        new_idle = list_changed(idle, self.invariants)
        details = BaseDetails(len(self._changed), len(self.checked), [*self.unchecked])
        details.not_modelled += [explain_idle(invariant, knows_deployed=True) for invariant in new_idle]
        details.not_modelled += [f"{name_some(names)}: {reason}" for reason, names in self._untested.items()]
        details.warnings += self.warnings
        try:
            self._settle_files(removed.values(), limits)
        except LimitReached as limit:
            account.gaps.append(limit.make_gap(progress="before it was known whether any values reach each changed template"))
        removed = {name: old for name, old in removed.items() if not old.is_test}
        details.changed_files = self._files.list_fates()
        found = [*self._find_checkout_faults()]
        # An application that is not rendered may use a changed object, or deploy a changed file.
        if self._changed or removed or {*details.changed_files.values()} - {"excluded"}:
            found += Counter(faults) - self._excluded_faults
        account.gaps += [fault.make_gap() for fault in dict.fromkeys(found)]
        try:
            account.gaps += self._report_borrowers([*removed.values()], accepted, limits)
        except LimitReached as limit:
            account.gaps.append(limit.make_gap())
        # A command may read any file, so one whose output has changed may have checked them.
        has_new_output = any(pair.settings.command and pair.is_changed for pair in self._pairs)
        is_strict = any(LEFT_OUT in entry.forbid for entry in self._current) and not has_new_output
        if is_strict and (gaps := [*self._files.report_unread(accepted)]):
            account.gaps += gaps
        else:
            details.not_modelled += self._files.describe_unread()
        for name, old in removed.items():
            if is_accepted(old, WITHDRAWN, accepted):
                continue
            warning = ManifestWarning(
                f"the change removes the application {name}", old.owner.origin.file if old.owner else name, None
            )
            if self._forbids_removal:
                ref = refer_to_application(old)
                advice = advise_acceptance(WITHDRAWN, ref)
                doubt = Doubt(warning.what, (f"you forbid `{WITHDRAWN}`",), accept=format_entry(WITHDRAWN, ref))
                account.gaps.append(Gap(GapKind.UNREAD, f"{warning.what}. {advice}", doubts=(doubt,)))
            else:
                details.warnings.append(warning)
        message = "; ".join(self._describe([*removed], [invariant.name for invariant in idle if invariant not in new_idle]))
        message = "; ".join([message, *[gap.reason for gap in account.gaps if gap.kind is GapKind.LIMIT]])
        yield decide(account).make_summary(subject, "manifests", details, message=message)

    def _report_borrowers(self, removed: Sequence[Application], accepted: Sequence[Acceptance], limits: Limits) -> Iterator[Gap]:
        """Yield a gap for each application that may only seem unchanged, since this machine has not rendered it.

        It may use a changed object. An owner may also deploy further applications, which read the files that no other one does.
        An unread helmfile may name any chart, or any file of values. Raises LimitReached.
        """
        versions = [*[(pair.old, pair.new) for pair in self._pairs], *[(old, None) for old in removed]]

        def may_borrow(application: Application) -> bool:
            return any(list_offered(old, application) != list_offered(new, application) for old, new in versions)

        for application in (each.application for each in self._unchanged):
            error = application.error
            if isinstance(error, Incomplete) and not isinstance(error, BrokenMachine) and may_borrow(application):
                yield from report_application(application, error, accepted)
            elif isinstance(error, Unevaluated) and (not application.owner or self._files.has_unread or may_borrow(application)):
                if self._changed or any(file.suffix in (*SUFFIXES, ".gotmpl") for file in self.files):
                    yield from report_application(application, error, accepted)
            elif (doubt := get_doubt(error)) and (self._files.has_unread or may_borrow(application)):
                may_deploy = application.owner or has_owners([application], limits)
                if may_deploy and not is_accepted(application, RENDERED, [entry for entry in accepted if entry.name]):
                    yield doubt.make_gap()

    def _find_checkout_faults(self) -> Iterator[MachineFault]:
        """Yield what this checkout lacks of the changed files and applications.

        A trial runs in a copy, which is no checkout of git. So it inherits the faults, and those of the applications count until
        its edits have repaired all of them.
        """
        changed = [pair for pair in self._pairs if pair.is_changed]
        unchecked = [new for _, new, old, _ in changed if new.error or (old and old.error) or new.name not in self.checked]
        if not self.is_trial:
            self._file_faults = [*self._find_file_faults()]
            self._application_faults = [*explain_unchecked(unchecked, self._checkout.root, self.folder, self.ref)]
        yield from self._file_faults
        if unchecked:
            yield from self._application_faults

    def _find_file_faults(self) -> Iterator[MachineFault]:
        covered = [file for file in self.files if any(is_covered(file, entry) for entry in self._current)]
        if hidden := [str(file) for file in covered if self._files.is_hidden(file)]:
            yield MachineFault(f"the change edits {name_some(hidden)}, outside of the sparse checkout", WIDEN)
        yield from find_pointers([file for file in covered if file.suffix in (".yaml", ".yml")], self.folder, self.ref)

    def _settle_files(self, removed: Iterable[Application], limits: Limits) -> None:
        """Tell the changed files what has become of the applications of both sides."""
        former: list[tuple[Application, Fate]] = [(old, "removed") for old in removed]
        for settings, new, old, is_changed in self._pairs:
            fate: Fate = "same"
            if is_changed:
                fate = "checked" if (settings.subject if settings.command else new.name) in self.checked else "not_checked"
            self._files.add_reader(new, fate)
            if settings.command:
                self._files.add_command(settings.command, fate)
            if old and (is_changed or not old.owner or old.sources != new.sources):
                former.append((old, fate))
        with enter_checkout(self.folder):
            for application, fate in former:
                self._files.add_reader(application, fate)
        self._files.find_unread(self._current)
        self._files.find_unreached([pair.new for pair in self._pairs], [pair.old for pair in self._pairs if pair.old], limits)

    def _describe(self, removed: Sequence[str], idle: Sequence[str]) -> Iterator[str]:
        total = format_count(len(self._changed) + len(self._unchanged), "application")
        tests = [pair.new.name for pair in self._pairs if pair.is_changed and pair.new.is_test]
        named = [name_application(name) for name in self._changed if len(tests) == 1 or name not in tests]
        if len(tests) > 1:
            named.append(f"{len(tests)} renderings with test values")
        names = f": {name_some(named)}" if named else ""
        yield f"{len(self._changed)} of {total} changed since {self.ref}{names}"
        if count := sum(bool(each.application.error) for each in self._unchanged):
            yield f"the unchanged applications are not checked, and {count} of them cannot be rendered"
        elif self._unchanged:
            yield "the unchanged applications are not checked"
        if removed:
            yield f"removed: {name_some(removed)}"
        if excluded := [name for name, fate in self._files.list_fates().items() if fate == "excluded"]:
            yield f"changed, but excluded: {name_some(excluded)}"
        if idle and self._changed:
            noun = "the invariant" if len(idle) == 1 else "the invariants"
            yield f"in this change, there is nothing to evaluate for {noun} {join_with_and(idle)}"

    def _fill_placeholders(
        self, application: Application, new: Rendering, old: Rendering | None, settings: Settings, limits: Limits
    ) -> tuple[Application, Application | None]:
        """Return both versions of a chart with the values that its base lacks, or that it lacks if it is new."""
        if old is None:
            return fill_placeholders(application, new.application, {}), None
        with enter_checkout(self.folder):
            values = read_values(old.application.chart)
            filled = render_application(fill_placeholders(old.application, old.application, {}), settings, limits)
        return fill_placeholders(application, old.application, values), filled.application

    def _has_surfaced(self, application: Application, old: Rendering | None) -> bool:
        """Whether an unchanged chart or overlay is only now an application by itself, as when its owner is broken or removed."""
        if application.owner or application.neighbours or application.files or (old and not old.application.owner):
            return False
        return self._is_untouched(application.list_sources())

    def _is_untouched(self, sources: Sequence[Path]) -> bool:
        return digest_files(sources) == digest_files(self.folder / path for path in sources)

    def _render_entry(self, settings: Settings, limits: Limits, unreached: Collection[object] = ()) -> list[Rendering]:
        """Return the applications of an entry at the base, where its files may not exist yet.

        Those whose name and sources are among the `unreached` are not rendered.
        """
        key = repr(settings)
        if key not in self._rendered:
            found = []
            with enter_checkout(self.folder), suppress(InvalidInput):
                entry = msgspec.structs.replace(
                    settings, files=self._translate(settings.files), values=self._translate(settings.values)
                )
                for each in select_wanted(self._discover(entry, limits), entry):
                    is_skipped = each.manifests is None and (each.name, each.list_sources()) in unreached
                    found.append(Rendering(each, UNREACHED) if is_skipped else render_application(each, entry, limits))
            self._rendered[key] = found
        return self._rendered[key]

    def _translate(self, paths: Iterable[str]) -> list[str]:
        """Return paths for the copy. An absolute one must not lead back into the working tree, which would equal itself."""
        root = (self._working_directory / self._checkout.root).resolve()
        translated = []
        for path in paths:
            whole = (self._working_directory / path).resolve()
            if not whole.is_relative_to(root):
                translated.append(str(whole))
            else:
                translated.append(os.path.relpath(whole, self._working_directory) if os.path.isabs(path) else path)
        return translated


def _list_members(
    current: Sequence[Rendering], olds: Sequence[Rendering | None], former: Sequence[Rendering]
) -> Iterator[Member]:
    """Yield the applications of clusters, also the removed ones. A cluster has another name if its folder has moved."""
    clusters = {}
    for new, old in zip(current, olds, strict=True):
        cluster = new.application.cluster
        if old:
            clusters[old.application.cluster] = cluster
        handed = [[each.value for each in side.application.handed_over] for side in (old or new, new)]
        is_same = old and old.content == new.content and handed[0] == handed[1]
        yield Member(cluster, new.application, old.application if old else None, is_changed=not is_same)
    paired = {*map(id, olds)}
    for old in former:
        if id(old) not in paired and old.application.cluster:
            yield Member(clusters.get(old.application.cluster, ""), None, old.application, is_changed=True)


def _find_hidden(new: Application, former: Sequence[Application], current: Sequence[Application]) -> Application | None:
    """Return a version that cannot be rendered, if an application may seem new only since the base fails to render its owner."""
    broken = {application.name for application in current if application.error}
    for old in former:
        if new.owner and old.error and old.name not in broken:
            files = [*old.sources, *[Path(each.origin.file) for each in old.definition[:1]]]
            if any(map(Path(new.owner.origin.file).is_relative_to, files)):
                return Application(new.name, manifests=(), error=Unavailable(*old.error.args))
    return None


def _list_new_refusals(new: Application, old: Application | None, former: Sequence[Application]) -> Iterator[Refusal]:
    """Yield the refusals that the base lacks, and one for each absent object that none of its applications has needed."""
    for refusal in new.refusals:
        witnesses = former if refusal.is_of_cluster else filter(None, [old])
        if all(
            (refusal.cause, refusal.field) != (known.cause, known.field) for witness in witnesses for known in witness.refusals
        ):
            yield refusal
    owner = new.owner
    for source in old.definition if old else ():
        if owner and (ref := refer_to(source)) in new.lacking and not has_annotation(source.value, NOT_PRUNED):
            problem = f"Flux fails without {ref}, which the change removes; keep that, or make the reference optional"
            yield Refusal(ref, owner.origin.file, owner.origin.line, problem, is_certain=True)
    for ref in new.absent_dependencies:
        # The namespace of a new application may have been prepared by hand. It is among the assumptions.
        if any(ref in other.absent_dependencies for other in former) or (old is None and ref.kind == "Namespace"):
            continue
        if owner:
            problem = f"it needs {ref}, which the repository does not deploy; correct that name, or add the object"
            named = next((keys for keys, value in walk(owner.value["spec"]) if value == ref.name), ())
            yield Refusal(ref, owner.origin.file, owner.origin.find_line("spec", *named), problem)


def render_application(application: Application, settings: Settings, limits: Limits) -> Rendering:
    """Render an application. If that fails, it gets the error. Raises LimitReached."""
    namespace = application.namespace or settings.namespace
    try:
        printed = [run_command(settings.command, limits)] if settings.command else []
        manifests = tuple(read_manifests([*printed, *application.render(limits, None, namespace)], limits))
    except InvalidInput as error:
        content: object = type(error), digest_files(application.list_sources()), _describe_owner(application)
        if settings.command or not all(map(os.path.exists, application.files)):
            content = object()  # Nothing tells what it would have read.
        return Rendering(replace(application, error=error), content)
    values = [manifest.value for manifest in sorted(manifests, key=refer_to)]
    workloads = frozenset(refer_to(manifest, namespace) for manifest in manifests if has_pods(manifest.value))
    sources = [*application.sources, *map(Path, application.files), *[Path(each.origin.file) for each in application.neighbours]]
    rendered = replace(application, manifests=manifests, files=(), neighbours=(), sources=tuple(sources))
    return Rendering(rendered, (namespace, _describe_target(application), values), workloads)


def _describe_owner(application: Application) -> object:
    """Return what an application is rendered from besides its files."""
    return [*map(_select_essence, application.definition)], application.parameters


def _describe_target(application: Application) -> object:
    """Return whether, where and how the objects of an application are applied."""
    release = (application.choice.model, application.choice.minor) if application.choice else None
    return application.namespace, application.deployer, application.unscaled, release


def _omit_unaffected(new: Application, old: Application) -> tuple[Application, Application]:
    unaffected = find_unaffected(old.manifests or (), new.manifests or (), new.namespace)
    remark = describe_omission(unaffected)
    if not remark or new.error or old.error or _describe_target(new) != _describe_target(old):
        return new, old

    def select(version: Application) -> tuple[Manifest, ...]:
        return tuple(each for each in version.manifests or () if refer_to(each, new.namespace) not in unaffected)

    return replace(new, manifests=select(new), assumptions=(remark, *new.assumptions)), replace(old, manifests=select(old))


def _select_essence(manifest: Manifest) -> object:
    """Return what a rendering depends on in an owner, a source, a ConfigMap or a Secret."""
    spec = {name: part for name, part in get_mapping(manifest.value, "spec").items() if name not in SCHEDULES}
    return refer_to(manifest), spec, manifest.value.get("data"), manifest.value.get("stringData")


def _match(new: Rendering, candidates: Sequence[Rendering], names: set[str]) -> Rendering | None:
    """Return the application with the same name; or else one that has been moved or renamed, which its workloads tell."""
    name = new.application.name
    fitting = [old for old in candidates if name and old.application.name == name]
    if not fitting and new.application.owner:  # It may be a second definition of an owner.
        fitting = [old for old in candidates if old.application.name == name.rpartition(" #")[0]]
    if not fitting and new.application.part_of:  # The base may have rendered what is now a remote part.
        fitting = [old for old in candidates if old.application.name == new.application.part_of]
    if not fitting and new.application.error:  # The base may have rendered the releases of a helmfile that is now unreadable.
        fitting = [old for old in candidates if name and old.application.root == name and old.application.name not in names]
    if not fitting:
        alike = [old for old in candidates if old.application.is_test == new.application.is_test]
        vanished = [old for old in alike if not name or old.application.name not in names]
        fitting = [old for old in vanished if old.workloads & new.workloads or old.content == new.content]

    def rank(old: Rendering) -> tuple[int, float]:
        return len(old.workloads & new.workloads), SequenceMatcher(None, old.application.name, name).ratio()

    return max(fitting, key=rank, default=None)
