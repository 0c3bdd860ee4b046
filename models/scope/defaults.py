"""The rows that a field has unless the table of a specification gives it another.

Labels, annotations, ownerReferences, finalizers and the deletionTimestamp have none, since every controller treats them in its
own way.
"""

from kubeproof.models.scope.rows import MODELLED, NODE, POD, REPORT, SERVICE, UNREAD, Irrelevant, Row, Table

BOOKKEEPING = Irrelevant("The API server maintains it, which the specifications api and end_to_end describe.")
PROGRAM = Irrelevant("It only affects how the containers run, and a pod may become ready, fail or end at any time.")
PLACEMENT = Irrelevant("It only decides where a pod is scheduled, and whether.")
TRAFFIC = Irrelevant("It only decides how packets are forwarded.")

METADATA: dict[Row, str] = {
    MODELLED: "uid",
    BOOKKEEPING: (
        "name generateName namespace resourceVersion generation selfLink creationTimestamp deletionGracePeriodSeconds"
        " managedFields"
    ),
}
"""The metadata of every kind."""

_RUNS = (
    "name image command args workingDir envFrom env restartPolicyRules volumeMounts volumeDevices livenessProbe readinessProbe"
    " startupProbe lifecycle terminationMessagePath terminationMessagePolicy imagePullPolicy securityContext stdin stdinOnce tty"
    " resizePolicy"
)
_NEEDS = "ports resources restartPolicy"

DEFAULTS: Table = {
    POD: {
        PROGRAM: (
            "spec: ephemeralContainers restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds dnsPolicy dnsConfig"
            " serviceAccountName serviceAccount automountServiceAccountToken hostPID hostIPC hostUsers shareProcessNamespace"
            " securityContext imagePullSecrets hostname hostnameOverride subdomain setHostnameAsFQDN hostAliases readinessGates"
            f" enableServiceLinks os spec.containers: {_RUNS} spec.initContainers: {_RUNS}"
        ),
        PLACEMENT: (
            "spec: nodeName nodeSelector tolerations topologySpreadConstraints schedulerName schedulingGates"
            " schedulingGroup priority priorityClassName preemptionPolicy resources overhead runtimeClassName resourceClaims"
            f" volumes hostNetwork spec.containers: {_NEEDS} spec.initContainers: {_NEEDS} status: nominatedNodeName"
            " spec.affinity: nodeAffinity podAffinity podAntiAffinity"
        ),
        REPORT: (
            "status: observedGeneration conditions message reason hostIP hostIPs podIP podIPs startTime qosClass resize resources"
            " allocatedResources containerStatuses initContainerStatuses ephemeralContainerStatuses resourceClaimStatuses"
            " extendedResourceClaimStatus nodeAllocatableResourceClaimStatuses"
        ),
    },
    NODE: {
        PLACEMENT: "spec: unschedulable taints status: allocatable images declaredFeatures",
        UNREAD: "spec: podCIDR podCIDRs providerID externalID configSource",
        REPORT: (
            "status: capacity phase conditions addresses daemonEndpoints nodeInfo volumesInUse volumesAttached config"
            " runtimeHandlers features"
        ),
    },
    SERVICE: {
        TRAFFIC: (
            "spec: ports clusterIP clusterIPs ipFamilies ipFamilyPolicy externalIPs externalName sessionAffinity"
            " sessionAffinityConfig loadBalancerIP loadBalancerSourceRanges allocateLoadBalancerNodePorts healthCheckNodePort"
            " externalTrafficPolicy internalTrafficPolicy trafficDistribution selector publishNotReadyAddresses loadBalancerClass"
        ),
        REPORT: "status: loadBalancer conditions",
    },
}
