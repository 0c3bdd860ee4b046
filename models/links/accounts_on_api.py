"""The accounts and Secrets of accounts.py are objects of api.py."""

from kubeproof.models import accounts as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.accounts,
    Objects(
        "secret",
        upper.Secret,
        [upper.requested, upper.deleted, upper.token],
        creations=[upper.create_secret],
        removals=[upper.delete_secret, upper.delete_orphan, upper.sweep],
        overtaken=upper.delete_secret,
    ),
    Objects(
        "account",
        upper.Account,
        [upper.created, upper.removed],
        creations=[upper.create_account, upper.create_default],
        removals=[upper.remove_account],
        overtaken=upper.remove_account,
        name=upper.name,
    ),
    names=upper.Identity,
    unstored=[upper.noticed, upper.namespace_queued, upper.queued, upper.orphaned, upper.doomed],
)
store.hold_names(store.versions[1], upper.present)
link = store.close()
