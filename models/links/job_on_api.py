"""The Job and its pods of job.py are objects of api.py."""

from kubeproof.models import job as upper
from kubeproof.models.links.objects import Objects, ObjectsOnApi

store = ObjectsOnApi(
    upper.job,
    Objects("job", None, [upper.complete, upper.listed, upper.counted]),
    Objects(
        "pod",
        upper.Pod,
        [upper.created, upper.works_on, upper.runs_in, upper.active, upper.succeeded, upper.tracked],
        creations=[upper.create],
    ),
    unstored=[upper.cached_active, upper.cached_end, upper.cached_success, upper.cached_status, upper.confirmed],
)
link = store.close()
