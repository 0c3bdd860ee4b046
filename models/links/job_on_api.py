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
)
link = store.close()
