"""Reads the message that the scheduler writes into the condition PodScheduled of a pod for which no node fits."""


def shorten_scheduler_message(message: str) -> str:
    """Return why no node fits, without what the scheduler says about its attempts to make room."""
    return message.partition(" preemption:")[0].removesuffix(" no new claims to deallocate,").rstrip(".,")
