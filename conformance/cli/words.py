"""Explains the words that results print, for `kubeproof help WORD`. The ids in brackets are in the glossary (manual.py).

A test takes the headings, labels and titles from the code that prints them, and fails if one is missing here.
"""

from collections.abc import Iterator

from kubeproof.conformance.cli.manual import FAILURES as FAILURES_PAGE
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.run.settings.failures import FAILURES, find_failure

VERDICTS = "verdicts.md"
MEANING = "meaning"
FIRST_WORDS = {
    "holds, passed check": "kubeproof has checked at least one property that could have failed, and none is violated. "
    "The line `scope:` says how far that reaches. The exit code is 0.",
    "violated, violation, problem": "A property is false for your input, and the result shows how. The exit code is 1.",
    "unknown, incomplete check": "kubeproof has found nothing wrong, but could not finish, for example because it ran out of "
    "time or could not read a part of the input. This is never a pass, and the exit code is 2. In a table of outages, "
    "it means that the longest time could not be computed.",
    "outage": "The logs of a control plane end while etcd has no quorum or rejects writes, while its API servers fail, or while "
    "no candidate can lead. Whether the cluster recovers is unknown, so the exit code is 2.",
    "invalid, invalid input": "Your input is broken, so nothing was checked. The message names the place and what was expected "
    "there. The exit code is 3.",
    "hazard": "A hazard is harm that is possible although every component works as designed. For example, a paused leader can "
    "resume while its successor is active, and both then create the same pod. A hazard that can happen fails the check only if "
    "you name it with --forbid. One that has happened according to your logs always does.",
    "warning": "Something in your input looks like a mistake, such as a selector that matches no pod. It does not fail the "
    "check, because your cluster may have what the input lacks.",
    "skipped, skipped check": "Nothing had to be checked, for example because a pull request changes no manifest. "
    "After `scope:`, the word names inputs that were not read.",
    "reproduced, reproduced problem": "`replay` has repeated a saved trace, and its violation or hazard has occurred again. "
    "That is what it should do, so the exit code is 0.",
    "differs, difference": "A replay has produced other events than its file contains, or no longer has its violation. "
    "In the tests of a component, a difference is behaviour that the reference does not have.",
    "conditional, conditional proof": "The property is proven, but only under an assumption that real clusters can break.",
    "found, found bug": "A bug was injected on purpose to test a check, and the check has detected it. "
    "With `check --object`, the logs tell what became of the object.",
    "missed, missed bug": "A bug was injected on purpose to test a check, and the check has not detected it.",
}
LABELS = {
    "-->": "This is the line of your input to change, or the line of a log that shows the problem.",
    "extent": "This says how much a pass has checked, such as the number of states, or of the properties that the input has "
    "data for. `scope:` names the most important things that were not checked.",
    "why": "This is the cause of the problem, or the numbered steps that lead to it.",
    "when": "These are the failures of which each is enough to cause the hazard, and how long they must last.",
    "harm": "This says what the hazard does to your workload, and whether Kubernetes repairs that by itself.",
    "fix": "This is what you can do about the problem. Lines that start with `or` are alternatives.",
    "tested": "kubeproof has applied this fix to a copy of your input and repeated the check, and the problem was gone. "
    "A fix without this mark is only advice.",
    "drawback": "This is what a fix costs, or what it may conflict with in your cluster.",
    "replay": "This command line repeats the steps of the problem from a saved trace.",
    "ok": "This was checked, and is right.",
    "scope": "These are the most important things that were assumed or not checked. They do not change the verdict, but they "
    "limit what it says. With -v, the result lists all of them.",
    "assumed, assumes, assumption": "Your input does not say this, so kubeproof has chosen it, such as the number of nodes. "
    "If your cluster differs, describe it and check again.",
    "not checked, unchecked property, unchecked properties": "The input cannot show these properties, or they are not "
    "required of it, so the verdict says nothing about them. With --require PROPERTY, the verdict is `unknown` unless that "
    "property was checked.",
    "not modelled": "kubeproof has no model of this part of your input, so the result says nothing about its effects.",
    "unconfirmed": "Something looks like a violation, but the evidence does not prove it. In logs, a write breaks a rule unless "
    "the input lacks something, which the result names. In tests, a failure did not recur when its test was repeated. The "
    "property is then unknown.",
    "undecided": "kubeproof could not tell whether this is right or wrong, because a limit was reached or the input lacks what "
    "is needed. It counts neither as passed nor as violated.",
    "explained, unexplained": "A controller's write is explained if the reference, kubeproof's own implementation, sends it too "
    "for some state that the controller's cache may have had.",
    "checked": "The input has allowed a comparison that could have shown this property to be false.",
    "faults not tried": "No test has injected these faults, so the verdict says nothing about them.",
    "next": "This is what you can do next.",
    "not proven": "The solver has neither proven nor refuted this property.",
    "simplified, simplification": "The search has replaced this part of your input or of Kubernetes by something simpler.",
    "accepted, accepted violation": "Your configuration accepts this finding with a reason, so it does not fail the check.",
    "if_slow, if slow, this needs a delay": "A violation needs a delay if it happens only while some component is slow, which "
    "the result names. To accept only such violations, add `if_slow = true` to the entry that accepts the property, or write "
    "`PROPERTY if slow: REASON` in the annotation.",
    "passed": "The command exits with 0. It may still have printed hazards or warnings.",
    "failed": "The command exits with another code than 0: 1 for a violation, 2 for an incomplete check, 3 for invalid input "
    "and 4 for an internal error.",
    "omitted": "The result has these further parts, which -v prints.",
}
OF_OUTAGES = {
    "outage": "This is the time for which something does not work after a failure. For example, `45/46 s` means that it "
    "typically takes 45 s, and never more than 46 s.",
    "typical": "This is the length of the outage in simulations of your cluster.",
    "max": "This is the longest that the outage can last, as computed from the timers of your cluster.",
    "none": "The failure causes no outage of this kind.",
    "permanent": "This does not end by itself, so an administrator has to repair it.",
    "over limit": "The outage can last longer than `require` in the description of your cluster allows.",
    "up to": "This many pods are lost in the worst placement that their scheduling rules allow.",
    "API writes, api-writes": "This is the time for which clients cannot write through the cluster's endpoint.",
}
TERMS = {
    "verdict": "Each check ends in one of four verdicts: holds, violated, unknown or invalid. Only holds is a pass.",
    "property, properties, guarantee": 'A property is a statement that kubeproof checks, such as "each Service keeps a ready '
    'pod". A result names its id in brackets, and `kubeproof help ID` explains that.',
    "invariant": "An invariant is a property that must be true in every state. You write your own in CEL, with --always or "
    "in kubeproof.toml.",
    "failure, fault": "A failure, or fault, is something that goes wrong around the software. `kubeproof help NAME` explains "
    f"each of them: {', '.join(kind.name for kind in FAILURES)}.",
    "event": "For manifests, an event is something that happens to a cluster, such as a rollout or a drain. In a trace, it is "
    "one recorded step. Neither is the Event object of Kubernetes.",
    "search, searches": "A search tries every order of steps, and each failure at every moment, on a small model of a cluster.",
    "state": "A state is one situation of the whole modelled system. The last line counts those that a search has visited.",
    "step": "A step is one action of one component, such as a write to the API server, or a failure.",
    "bound": "A bound limits a search, such as to one fault and one late write. The verdict says nothing about more than that.",
    "delay": "In a search, a delay is a write that arrives late, or a cache that lags behind the API server.",
    "trace, run, recording": "A trace contains the events of one execution, as a log does. A Run is a trace in kubeproof's own "
    "file format, which `kubeproof replay` and `kubeproof show` read.",
    "counterexample": "A counterexample is a sequence of steps that violates a property.",
    "reference": "The reference is kubeproof's own implementation of etcd and of the control plane. It follows the originals.",
    "specification": "A specification describes in logic what a component may do. Its properties are proven for any size.",
    "scenario": "A scenario is a small system with its bounds, which `kubeproof explore` searches.",
    "seed": "A seed determines all random choices of a simulation, so the same seed repeats the same execution.",
    "converged": "A cluster has converged when no controller has anything left to do.",
    "fencing": "Fencing means that a server rejects the writes of a former leader. Kubernetes has none, so only the timers of "
    "the election keep two leaders apart.",
    "guard": "A guard is a condition under which a specification allows a step.",
    "hypothesis, hypotheses": "A hypothesis is an assumption on which a proof rests.",
    "mutant": "A mutant is a specification with a deliberate mistake. Its proof must fail, or the proof shows too little.",
    "witness": "A witness is a situation that must be reachable, because a check would otherwise pass for no good reason.",
}
SECTIONS = {
    "accepted differences": "the differences from the reference that your file of accepted differences lists",
    "all cited lines": "every line of your input that belongs to the problem",
    "all effects": "every object that ends up differently because of the fault",
    "all failures": "the outage of every failure that was tried, of which the table shows only some",
    "all needs": "each behaviour that Kubernetes needs from its store, with the verdict for yours",
    "all requests with their clients": "every write to the object, also of its status, with the program and its address",
    "all steps": "every step that leads to the problem, and not only those that matter most",
    "also": "what else is wrong in the same step of the plan",
    "alternatives": "the patches of the other fixes",
    "audit rules": "the rules to add to your audit policy, so that more properties can be checked",
    "causes": "the timers that make up each outage",
    "changes that are not checked": "the changes of a pull request whose effects kubeproof does not model",
    "checked properties, more properties": "the properties that were checked, and what each says",
    "checks": "each single check with its verdict",
    "cluster": "the objects with which the real cluster has started and ended",
    "common hazards": "the hazards that every cluster has, in full",
    "decisions": "the decisions of your design, each with the number of writes that it explains",
    "details": "further facts about the result, such as the properties and states of each search",
    "diagram": "the concurrent requests of the problem, with a lane for each client",
    "did not recur": "the differences that did not appear again when their test was repeated",
    "each run": "the result of every seed",
    "effects": "what else each failure does, apart from its outage",
    "expected results": "the deliberate mistakes that have got the verdict which was expected of them",
    "explanations": "the steps by which each deliberate mistake violates a property",
    "files": "which files of your folder were read, and how many were ignored",
    "further effects": "what else the same cause does, with its own reasons",
    "gone differences": "the accepted differences that no longer occur, which you can remove from your file",
    "groups": "the groups of checks that ship with kubeproof, with their results",
    "harmless differences": "where your store differs from etcd in a way that Kubernetes does not notice",
    "helper invariants": "further invariants with which the proof may succeed",
    "incident": "the whole timeline of what the logs show",
    "its Run": "the file with the trace of the test",
    "late writes of a former leader": "whether a write of a former leader can be applied after its successor has taken over",
    "log": "the last lines that your program has printed",
    "masked fields": "the fields that are not compared, because they vary even without a fault",
    "more differences": "the differences from the reference after the first",
    "more fields": "the remaining fields of the quoted object",
    "more remarks": "the remaining remarks about the tests",
    "new differences": "the differences from the reference that your file of accepted differences lacks",
    "omitted scenarios": "the scenarios that do not apply to your Raft library, or whose search has not ended",
    "open checks": "the parts of the proof that the solver has not decided",
    "other possible violations": "further lines of the input that may violate a property",
    "outcomes": "how the branches of a sweep have ended, with the faults of each outcome",
    "plans": "the plans in which the difference has occurred",
    "proof outlines": "what each proof consists of",
    "refused steps": "the steps of your design's users that the API server has never accepted",
    "risks": "the further dangers of a maintenance procedure",
    "rule": "the rule that the cited line breaks",
    "setup": "the programs and settings with which the test ran",
    "similar problems": "the problems that resemble one which is already shown",
    "sizes, statistics": "how much was checked, such as the numbers of states or events",
    "skipped plans, skipped steps": "the tests that did not run, and what the cluster lacks for them",
    "solver notes": "the warnings of the solver",
    "steps of each search": "the steps that lead to each hazard, for every workload and fault",
    "supporting checks": "the checks on which the proofs of the guarantees rest",
    "restated guards": "the proven properties that only repeat the condition of one step of a specification",
    "tests": "the tests that have run, or those that have the problem",
    "the pod's Event": "the message that kube-scheduler would record for the Pending pod",
    "topics": "what each part of the checks that ship with kubeproof covers",
    "undecided mutants": "the deliberate mistakes for which the solver could not tell whether they break the proof",
    "unreached faults": "the planned faults that were never injected, because the operator did not send their request",
    "untested guards": "the conditions of the specifications that no check has exercised",
    "why reading failed": "the error of the parser, for a file that belongs to another command",
    "writes of controllers": "how many writes of each controller were compared with the reference",
}
"""The titles that the last line offers after `-v`, and that are no terms, with what they contain."""
KINDS = {
    "first word of a result": FIRST_WORDS,
    "label in a result": LABELS,
    "word in the table of outages": OF_OUTAGES,
    "term": TERMS,
    "part of a result": {titles: f"With -v, this part shows {content}." for titles, content in SECTIONS.items()},
}


def list_words() -> Iterator[Entry]:
    """Yield an entry for each word and each failure."""
    for kind, meanings in KINDS.items():
        page = "failover.md" if meanings is OF_OUTAGES else VERDICTS
        yield from (Entry(page, "", kind, words.split(", "), {MEANING: meaning}) for words, meaning in meanings.items())
    for failure in FAILURES:
        cells = {MEANING: failure.meaning, "to try it, run": "; or ".join(failure.list_command_lines())}
        yield Entry(FAILURES_PAGE, "", "failure", [failure.name], cells)


def find_words(text: str) -> list[Entry]:
    """Return the entries for a word as it was copied from a result, such as HAZARD, `scope:`, (tested) or a plural."""
    word = text.lower().strip("():[],.")
    spellings = {word, word.removesuffix("s")}
    if failure := find_failure(word):
        spellings.add(failure.name)
    return [entry for entry in list_words() if not spellings.isdisjoint(map(str.lower, entry.ids))]
