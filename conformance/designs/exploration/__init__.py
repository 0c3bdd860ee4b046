"""Explores a controller of the reference against a `Design`, for `kubeproof explore DESIGN.py`.

A proof alone does not show that a design describes anything. Here the controller that the design's `sender` names runs with the
reference's API server, in every order within some bounds, and each of its writes is checked against the design.

- samples.py reads the sample objects, stand_ins.py replaces their confidential values, and setup.py creates them.
- inventory.py and values.py choose what users can write, from the samples and from what comparisons.py finds in the design.
- users.py and user_decisions.py derive the users' steps from the design, with the changes of edits.py, the requests of
  sending.py, and the words of phrases.py.
- store.py, server.py and turns.py make the API server and the controllers of controllers.py pure functions of immutable values.
  They are memoized, so that the reference's code runs only once for each distinct input.
- cluster.py combines them into steps, with a variant for each fault. collector.py adds the garbage collector.
- histories.py passes the requests of a path to the checker of designs/checker/, and summarizes its past.
- system.py is the state space, model.py gives it the design's properties, and narration.py words its steps.
- deepening.py chooses the default bounds, and outcome.py turns a finished search into violations and gaps.

The search simplifies these things:

- Without a fault, the controller finishes its work before the next step of a user, and takes its keys in the order of its queue.
- Time passes only up to a timer that makes the controller write, or up to the one before that. A periodic pass that writes
  nothing may come late. There is no resync.
- No other controller runs, except the garbage collector. The users of a design stand in for them, and for kubelets.
- Each name has its own count of resourceVersions, so a controller cannot compare those of two objects.
- Two paths meet if they have stored the same versions, in whichever order (histories.py).
"""
