"""The Job and the pods of job/ are objects of api.py, and its caches can have each of their versions."""

from kubeproof.models.job import actions, state
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    state.job,
    Objects("job", None, state.JOB_FIELDS),
    Objects("pod", state.Pod, state.POD_FIELDS, creations=[actions.apply_creation]),
    unstored=state.environment.list_unstored(),
)
jobs, pods = store.versions
store.link_cache(pods, state.pod_cache, using=["states_of_a_pod"])
store.link_cache(jobs, state.status_cache)
store.link_cache(jobs, state.recount_cache)
link = store.close()
