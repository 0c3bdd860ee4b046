"""The replicas of the operator in one test, and their roles.

- replica.py is the state of one replica, and launcher.py starts and ends them.
- rollout.py says how many run, deployment.py gives them their roles, and election.py passes the locks between them.
- service.py forwards the requests of a replica, and webhooks.py routes the calls in the other direction.
- standby.py and probes.py examine a replica, and supervisor.py notices if one fails.
"""
