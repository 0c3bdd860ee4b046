"""Reads which rules a test of an operator or a component has violated."""


def find_violated_rules(record):
    """Return the first finding of each rule."""
    first = {}
    for finding in record.rule_findings:
        first.setdefault(finding.property, finding)
    return first
