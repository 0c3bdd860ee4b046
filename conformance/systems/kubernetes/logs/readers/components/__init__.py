"""Parses and checks the ordinary text logs of etcd, hashicorp/raft and client-go's leader election.

After an incident, these are often the only logs there are. They have no resourceVersions, but lines such as "became leader at
term 5" can still prove two leaders in one term, lost data, or two holders of a Lease. logs/ordinary.py drives the checks.

- Parsing: reader.py turns files into the `Entry` and `Log` of entries.py. Start there. records.py, documents.py, fields.py and
  wrappers.py undo the formats of log collectors, and messages.py and errors.py have the known messages and errors. levels.py
  recognizes the other lines of known programs, and last_words.py what they print without a logger. joined_lines.py splits a
  line that has several records.
- When and who: times.py and dates.py find a line's time. headers.py, headings.py, origins.py and names.py find its process.
  roles.py and replicas.py join the processes of a replica. members.py and configurations.py group them into Raft clusters.
- Checks: raft.py, leases.py and damage.py report to outcomes.py. temporary.py and unplaced.py handle lines that allow no
  verdict, and lost_lines.py those that are missing.
"""
