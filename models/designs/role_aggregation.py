"""A ClusterRole with an `aggregationRule` gets the rules of the roles that it selects (pkg/controller/clusterroleaggregation).

A design cannot match selectors or unite sets. So this one knows which roles are selected only if the whole rule is one value of
the label `part-of`, and which rules result only if these roles agree. Any other role, such as `admin`, may get any rules.

The controller has a flaw that needs no fault: a role that selects nothing keeps the rules that a user has written, since an apply
removes only what its sender has set (findings/role-aggregation-hazards.md). A goal cannot ask who has written a field. So the
users below leave no rules in an aggregated role, and without that the last goal is false.
"""

from kubeproof.models.typed_store import Design, Name

design = Design("role_aggregation", sender="system:serviceaccount:kube-system:clusterrole-aggregation-controller")
Label = design.value("Label")
Rules = design.value("Rules")

Role = design.kind("Role", users=["delete"], resource="clusterroles.rbac.authorization.k8s.io")
Role.field("label", Label, "metadata.labels.part-of", users=["update"])
Role.field("aggregated", bool, "aggregationRule")
Role.field("selector", Label, "aggregationRule.clusterRoleSelectors[0].matchLabels.part-of")
Role.field("rules", Rules, "rules")


@design.user
def create_aggregated(do):
    """Create an aggregated role, without rules of its own."""
    do.create(Role, name=do.any(Name), aggregated=True, selector=do.any(Label, optional=True), rules=None)


@design.user
def create_plain(do):
    """Create a role with rules."""
    do.create(Role, name=do.any(Name), label=do.any(Label, optional=True), aggregated=False, selector=None, rules=do.any(Rules))


@design.user
def write_rules(do):
    """Give a role other rules, and remove its aggregationRule if it has one."""
    do.update(do.get(Role), selector=None, aggregated=False, rules=do.any(Rules))


@design.user
def add_aggregation(do):
    """Give a role an aggregationRule, and remove its rules in the same request."""
    do.update(do.get(Role, aggregated=False), aggregated=True, selector=do.any(Label), rules=None)


def is_part_of(role):
    return lambda part: (part != role) & role.selector.is_set & (part.label == role.selector) & part.rules.is_set


@design.controller
def copy(do):
    """Apply the rules of the selected role."""
    role = do.get(Role, aggregated=True)
    do.patch(role, rules=do.get(Role, where=is_part_of(role)).rules)


@design.controller
def unite(do):
    """Apply the union of the rules of several selected roles."""
    role = do.get(Role, aggregated=True)
    first = do.get(Role, where=is_part_of(role))
    do.get(Role, where=lambda part: is_part_of(role)(part) & (part.rules != first.rules))
    do.patch(role, rules=do.any(Rules))


@design.controller
def empty(do):
    """Apply no rules, if no selected role has any."""
    role = do.get(Role, where=lambda role: role.selector.is_set)
    do.missing(Role, where=is_part_of(role))
    do.patch(role, rules=None)


@design.controller
def follow_other_selector(do):
    """Apply the rules that another kind of selector leads to."""
    do.patch(do.get(Role, aggregated=True, selector=None), rules=do.any(Rules, optional=True))


@design.controller
def recreate(do):
    """An apply creates a role that is gone, if the controller may create roles."""
    do.create(Role, name=do.get(Role, aggregated=True).name, rules=do.any(Rules, optional=True))


@design.on_update
def only_aggregated_name_is_written(old: Role, new: Role):
    """The rules of a role are changed only if a role of its name has had an aggregationRule."""
    return (old.rules != new.rules) >> Role.past.exists(name=old.name, aggregated=True)


@design.hazard(
    when=["stale-cache"],
    cause="The controller applies the rules without a resourceVersion, so its write also hits a role that has changed since.",
    advice="Remove the bindings of the role first. After you have removed its aggregationRule, check its rules again.",
)
@design.on_update
def plain_role_keeps_its_rules(old: Role, new: Role):
    """The rules of a role without an aggregationRule are left alone."""
    return old.aggregated | (old.rules == new.rules)


@design.hazard(
    when=["stale-cache"],
    cause="The controller applies the rules without a UID, and an apply creates what is missing.",
    advice="Run kube-controller-manager with --use-service-account-credentials, so that this controller may not create roles.",
)
@design.on_create
def deleted_role_grants_nothing(role: Role):
    """A deleted role does not come back with rules."""
    return ~role.rules.is_set


@design.goal(proven=False)
def role_has_rules_of_its_part(role: Role, part: Role):
    """An aggregated role that selects one role with rules has these rules."""
    has_others = Role.exists(where=lambda other: is_part_of(role)(other) & (other != part))
    return (is_part_of(role)(part) & ~has_others) >> (role.rules == part.rules)


@design.goal(proven=False)
def aggregated_rules_are_withdrawn(role: Role):
    """An aggregated role that selects no rules has none, provided that no user has left rules in it."""
    return (role.selector.is_set & role.rules.is_set) >> Role.exists(where=is_part_of(role))
