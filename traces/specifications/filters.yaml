recordings:
  - files: audit/placement.log.gz
    actions: [assume, bind]
    environment: [remove]
guards:
  assume.node_affinity:
    says: A pod is bound to a node that has never had the label which it selects.
    file: audit/placement.log.gz
    changes:
      - {line: 10, replace: {'"ssd"': '"tape"'}}
      - {line: 12, drop: true}
      - {line: 13, end: true}
  assume.taint_toleration:
    says: A pod is bound to a node that has always had a taint which it does not tolerate.
    file: audit/placement.log.gz
    changes:
      - {where: {responseObject.kind: Node}, set: {responseObject.spec.taints: [{key: broken, effect: NoSchedule}]}}
      - {line: 12, drop: true}
      - {line: 13, end: true}
  assume.node_ports:
    says: Two pods on one node have the same host port.
    file: audit/placement.log.gz
    changes:
      - {line: 13, replace: {'"hostPort":8002': '"hostPort":8001'}}
      - {lines: [15, 17], drop: true}
      - {line: 18, end: true}
  assume.own_anti_affinity:
    says: A pod is bound beside one that it avoids.
    file: audit/placement.log.gz
    changes:
      - {line: 13, replace: {rival-of-b: first}}
      - {lines: [15, 17], drop: true}
      - {line: 18, end: true}
  assume.their_anti_affinity:
    says: A pod is bound beside one that avoids it.
    file: audit/placement.log.gz
    changes:
      - {line: 13, replace: {'"app":"second"': '"app":"rival-of-a"'}}
      - {lines: [15, 17], drop: true}
      - {line: 18, end: true}
unseen:
  - names: [forget, bind.is_assumed, assume.namespaces_are_known]
    because: No log shows the cache of a scheduler.
  - names: [bind.was_sent]
    because: A log has only the requests that were sent.
