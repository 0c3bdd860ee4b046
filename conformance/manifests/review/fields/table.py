"""What `kubeproof manifests` makes of each field of workloads, pods, Services, budgets, autoscalers and claims.

Each type of the API's schema maps rows to the names of its fields. A field has exactly one row of this module: its class.
It may also have conditions under which it is unmodelled, or a certain fact.
A test compares the table with the schema, and at run time a field without a row is unmodelled. The annotations of deployers are
classified in the same way.
"""

from kubeproof.conformance.manifests.review.fields import (
    pods,
    releases,
    services,
    storage,
)
from kubeproof.conformance.manifests.review.fields.rows import Assumed, Irrelevant, Modelled, Row, Unmodelled
from kubeproof.conformance.manifests.review.risks import Effect

MODELLED = Modelled()

PROGRAM = Assumed("It only affects the program in the container, which is assumed to work.")
DATA = Assumed("It only affects the files that a container reads and writes.")
NODE = Assumed("Every node is assumed to pull the images, and to mount the volumes that need no claim of the input.")
NETWORK = Assumed("It names or routes traffic. The properties count ready pods, and not requests.")
TIME = Irrelevant("It only decides how long something takes, and each step is explored with any delay.")
FAILURE = Assumed("It only applies if a container fails by itself or runs too long, which is assumed not to happen.")
ONE_RUN = Assumed("It decides when a CronJob runs. Each run is assumed to complete before the next.")
LOAD = Irrelevant("It chooses among the replicas between the autoscaler's limits, all of which the event scale explores.")
NO_RESIZE = Irrelevant("No event resizes a running pod.")
RECORD = Irrelevant("It is bookkeeping or for display, and changes nothing that is applied or run.")
STATUS = Irrelevant("An apply ignores the status, and controllers compute it anew. That of a dump only gives the first state.")
LEFT_OUT = Irrelevant("The whole object is left out, which makes all properties unknown.")
RENDERING = Irrelevant("It decides what is rendered and when. The check starts from the rendered objects.")

SCHEDULING_GATE = Unmodelled("the pod is scheduled only once another controller removes the gate")
DEVICES = Unmodelled("devices are not allocated")
GANG = Unmodelled("pods are scheduled one by one, and not as a group")
IN_TREE = Unmodelled("only the volumes of claims have zones and attachments, and many in-tree drivers have been removed")
SIGNER = Unmodelled("the pod starts only once a signer provides the certificates", in_dumps=False, effect=Effect.REMARK)
PROFILE = Unmodelled("the container starts only on a node that has this profile", in_dumps=False, effect=Effect.REMARK)
WRITTEN_FILE = Unmodelled("the container starts only if an init container writes this key", in_dumps=False, effect=Effect.REMARK)
LONG_HOSTNAME = Unmodelled(
    "the pod does not start if its name and the cluster's domain exceed 64 characters", in_dumps=False, effect=Effect.REMARK
)
POPULATED = Unmodelled(
    "the claim is bound only if this object exists, and its driver supports it", in_dumps=False, effect=Effect.REMARK
)

KINDS = (
    *("apps.v1.Deployment", "apps.v1.StatefulSet", "apps.v1.DaemonSet", "apps.v1.ReplicaSet", "core.v1.ReplicationController"),
    *("batch.v1.Job", "batch.v1.CronJob", "core.v1.Pod", "core.v1.Service", "core.v1.PersistentVolumeClaim"),
    *("policy.v1.PodDisruptionBudget", "autoscaling.v2.HorizontalPodAutoscaler"),
)
FIELDS: dict[str, dict[Row, str]] = {
    **{kind: {MODELLED: "kind apiVersion metadata spec", STATUS: "status"} for kind in KINDS},
    # ---- Metadata and workloads
    "meta.v1.ObjectMeta": {
        MODELLED: (
            "name generateName namespace uid resourceVersion creationTimestamp deletionTimestamp labels annotations "
            "ownerReferences"
        ),
        RECORD: "selfLink generation managedFields",
        TIME: "deletionGracePeriodSeconds finalizers",
        pods.keeps_pod: "finalizers",
    },
    "meta.v1.OwnerReference": {MODELLED: "apiVersion kind name uid controller", TIME: "blockOwnerDeletion"},
    "meta.v1.ManagedFieldsEntry": {RECORD: "manager operation apiVersion time fieldsType fieldsV1 subresource"},
    "meta.v1.LabelSelector": {MODELLED: "matchLabels matchExpressions"},
    "meta.v1.LabelSelectorRequirement": {MODELLED: "key operator values"},
    "apps.v1.DeploymentSpec": {
        MODELLED: "replicas selector template strategy minReadySeconds paused",
        RECORD: "revisionHistoryLimit",
        TIME: "progressDeadlineSeconds",
    },
    "apps.v1.DeploymentStrategy": {MODELLED: "type rollingUpdate"},
    "apps.v1.RollingUpdateDeployment": {MODELLED: "maxUnavailable maxSurge"},
    "apps.v1.StatefulSetSpec": {
        MODELLED: (
            "replicas selector template volumeClaimTemplates podManagementPolicy updateStrategy minReadySeconds "
            "persistentVolumeClaimRetentionPolicy ordinals"
        ),
        RECORD: "revisionHistoryLimit",
        NETWORK: "serviceName",
    },
    "apps.v1.StatefulSetUpdateStrategy": {MODELLED: "type rollingUpdate"},
    "apps.v1.RollingUpdateStatefulSetStrategy": {MODELLED: "partition maxUnavailable"},
    "apps.v1.StatefulSetPersistentVolumeClaimRetentionPolicy": {
        DATA: "whenDeleted whenScaled",
        storage.deletes_claims: "whenScaled",
    },
    "apps.v1.StatefulSetOrdinals": {MODELLED: "start"},
    "apps.v1.DaemonSetSpec": {MODELLED: "selector template updateStrategy minReadySeconds", RECORD: "revisionHistoryLimit"},
    "apps.v1.DaemonSetUpdateStrategy": {MODELLED: "type rollingUpdate"},
    "apps.v1.RollingUpdateDaemonSet": {MODELLED: "maxUnavailable maxSurge"},
    "apps.v1.ReplicaSetSpec": {MODELLED: "replicas minReadySeconds selector template"},
    "core.v1.ReplicationControllerSpec": {LEFT_OUT: "replicas minReadySeconds selector template"},
    "batch.v1.JobSpec": {
        MODELLED: (
            "parallelism completions successPolicy selector manualSelector template ttlSecondsAfterFinished "
            "completionMode suspend podReplacementPolicy managedBy "
            # A pod that an event deletes fails, too (model/world/exit_codes.py).
            "podFailurePolicy backoffLimit backoffLimitPerIndex maxFailedIndexes"
        ),
        FAILURE: "activeDeadlineSeconds",
        pods.names_other_controller: "managedBy",
        releases.suspends_hook: "suspend",
        releases.vanishes_early: "ttlSecondsAfterFinished",
    },
    "batch.v1.PodFailurePolicy": {MODELLED: "rules"},
    "batch.v1.PodFailurePolicyRule": {MODELLED: "action onExitCodes onPodConditions"},
    "batch.v1.PodFailurePolicyOnExitCodesRequirement": {MODELLED: "containerName operator values"},
    "batch.v1.PodFailurePolicyOnPodConditionsPattern": {MODELLED: "type status"},
    "batch.v1.SuccessPolicy": {MODELLED: "rules"},
    "batch.v1.SuccessPolicyRule": {MODELLED: "succeededIndexes succeededCount"},
    "batch.v1.CronJobSpec": {
        MODELLED: "schedule suspend jobTemplate successfulJobsHistoryLimit",
        ONE_RUN: "timeZone startingDeadlineSeconds concurrencyPolicy",
        FAILURE: "failedJobsHistoryLimit",
    },
    "batch.v1.JobTemplateSpec": {MODELLED: "metadata spec"},
    # ---- Pods
    "core.v1.PodTemplateSpec": {MODELLED: "metadata spec"},
    "core.v1.PodSpec": {
        MODELLED: (
            "volumes initContainers containers restartPolicy terminationGracePeriodSeconds nodeSelector "
            "serviceAccountName serviceAccount nodeName hostNetwork hostPID hostIPC securityContext affinity "
            "schedulerName tolerations priorityClassName priority runtimeClassName preemptionPolicy overhead "
            "topologySpreadConstraints os hostUsers resources readinessGates"
        ),
        PROGRAM: "ephemeralContainers automountServiceAccountToken enableServiceLinks shareProcessNamespace",
        NETWORK: "dnsPolicy dnsConfig hostname subdomain hostAliases hostnameOverride",
        NODE: "imagePullSecrets",
        FAILURE: "activeDeadlineSeconds",
        SCHEDULING_GATE: "schedulingGates",
        DEVICES: "resourceClaims",
        GANG: "schedulingGroup",
        LONG_HOSTNAME: "setHostnameAsFQDN",
        pods.names_other_scheduler: "schedulerName",
        pods.ends_bare_pod: "activeDeadlineSeconds",
        pods.is_huge_request: "resources",
    },
    "core.v1.PodReadinessGate": {MODELLED: "conditionType", pods.is_never_opened: "conditionType"},
    "core.v1.PodOS": {MODELLED: "name", pods.lacks_os_selector: "name"},
    "core.v1.HostAlias": {NETWORK: "ip hostnames"},
    "core.v1.PodDNSConfig": {NETWORK: "nameservers searches options"},
    "core.v1.PodDNSConfigOption": {NETWORK: "name value"},
    "core.v1.LocalObjectReference": {MODELLED: "name"},
    "core.v1.Affinity": {MODELLED: "nodeAffinity podAffinity podAntiAffinity"},
    "core.v1.NodeAffinity": {
        MODELLED: "requiredDuringSchedulingIgnoredDuringExecution preferredDuringSchedulingIgnoredDuringExecution"
    },
    "core.v1.NodeSelector": {MODELLED: "nodeSelectorTerms"},
    "core.v1.NodeSelectorTerm": {MODELLED: "matchExpressions matchFields"},
    "core.v1.NodeSelectorRequirement": {MODELLED: "key operator values"},
    "core.v1.PreferredSchedulingTerm": {MODELLED: "weight preference"},
    "core.v1.PodAffinity": {
        MODELLED: "requiredDuringSchedulingIgnoredDuringExecution preferredDuringSchedulingIgnoredDuringExecution"
    },
    "core.v1.PodAntiAffinity": {
        MODELLED: "requiredDuringSchedulingIgnoredDuringExecution preferredDuringSchedulingIgnoredDuringExecution"
    },
    "core.v1.PodAffinityTerm": {
        MODELLED: "labelSelector namespaces topologyKey namespaceSelector matchLabelKeys mismatchLabelKeys"
    },
    "core.v1.WeightedPodAffinityTerm": {MODELLED: "weight podAffinityTerm"},
    "core.v1.Toleration": {MODELLED: "key operator value effect tolerationSeconds", pods.tolerates_cordon: "operator"},
    "core.v1.TopologySpreadConstraint": {
        MODELLED: (
            "maxSkew topologyKey whenUnsatisfiable labelSelector minDomains nodeAffinityPolicy nodeTaintsPolicy matchLabelKeys"
        )
    },
    # ---- Containers
    "core.v1.Container": {
        MODELLED: (
            "name ports envFrom env resources restartPolicy volumeMounts volumeDevices readinessProbe startupProbe "
            "securityContext"
        ),
        PROGRAM: "command args workingDir lifecycle stdin stdinOnce tty",
        NODE: "image imagePullPolicy",
        FAILURE: "livenessProbe restartPolicyRules",
        RECORD: "terminationMessagePath terminationMessagePolicy",
        NO_RESIZE: "resizePolicy",
        pods.is_invalid_image: "image",
        pods.has_variable: "image",
        pods.never_pulls: "imagePullPolicy",
        pods.is_huge_request: "resources",
    },
    "core.v1.EphemeralContainer": {
        PROGRAM: (
            "name image command args workingDir ports envFrom env resources resizePolicy restartPolicy "
            "restartPolicyRules volumeMounts volumeDevices livenessProbe readinessProbe startupProbe lifecycle "
            "terminationMessagePath terminationMessagePolicy imagePullPolicy securityContext stdin stdinOnce tty "
            "targetContainerName"
        )
    },
    "core.v1.ContainerPort": {MODELLED: "name hostPort containerPort protocol hostIP"},
    "core.v1.EnvFromSource": {MODELLED: "configMapRef secretRef", PROGRAM: "prefix"},
    "core.v1.ConfigMapEnvSource": {MODELLED: "name optional"},
    "core.v1.SecretEnvSource": {MODELLED: "name optional"},
    "core.v1.EnvVar": {MODELLED: "valueFrom", PROGRAM: "name value"},
    "core.v1.EnvVarSource": {
        MODELLED: "configMapKeyRef secretKeyRef",
        PROGRAM: "fieldRef resourceFieldRef",
        WRITTEN_FILE: "fileKeyRef",
    },
    "core.v1.ConfigMapKeySelector": {MODELLED: "name key optional"},
    "core.v1.SecretKeySelector": {MODELLED: "name key optional"},
    "core.v1.ObjectFieldSelector": {PROGRAM: "apiVersion fieldPath"},
    "core.v1.ResourceFieldSelector": {PROGRAM: "containerName resource divisor"},
    "core.v1.ResourceRequirements": {MODELLED: "limits requests", DEVICES: "claims", pods.has_tiny_memory: "limits"},
    "core.v1.ContainerResizePolicy": {NO_RESIZE: "resourceName restartPolicy"},
    "core.v1.ContainerRestartRule": {FAILURE: "action exitCodes"},
    "core.v1.ContainerRestartRuleOnExitCodes": {FAILURE: "operator values"},
    "core.v1.Probe": {
        MODELLED: "httpGet tcpSocket",
        PROGRAM: "exec grpc",
        TIME: (
            "initialDelaySeconds timeoutSeconds periodSeconds successThreshold failureThreshold terminationGracePeriodSeconds"
        ),
    },
    "core.v1.ExecAction": {PROGRAM: "command"},
    "core.v1.HTTPGetAction": {MODELLED: "port", PROGRAM: "path host scheme httpHeaders"},
    "core.v1.HTTPHeader": {PROGRAM: "name value"},
    "core.v1.TCPSocketAction": {MODELLED: "port", PROGRAM: "host"},
    "core.v1.GRPCAction": {PROGRAM: "port service"},
    "core.v1.Lifecycle": {PROGRAM: "postStart preStop stopSignal", pods.fails_post_start: "postStart"},
    "core.v1.LifecycleHandler": {PROGRAM: "exec httpGet tcpSocket", TIME: "sleep"},
    "core.v1.SleepAction": {TIME: "seconds"},
    # ---- Security contexts, which Pod Security admission reads
    "core.v1.PodSecurityContext": {
        MODELLED: "seLinuxOptions windowsOptions runAsUser runAsNonRoot sysctls seccompProfile appArmorProfile",
        PROGRAM: "runAsGroup supplementalGroups supplementalGroupsPolicy fsGroup",
        TIME: "fsGroupChangePolicy seLinuxChangePolicy",
    },
    "core.v1.SecurityContext": {
        MODELLED: (
            "capabilities privileged seLinuxOptions windowsOptions runAsUser runAsNonRoot allowPrivilegeEscalation "
            "procMount seccompProfile appArmorProfile"
        ),
        PROGRAM: "runAsGroup readOnlyRootFilesystem",
    },
    "core.v1.Capabilities": {MODELLED: "add drop"},
    "core.v1.SELinuxOptions": {MODELLED: "user role type", PROGRAM: "level"},
    "core.v1.WindowsSecurityContextOptions": {
        MODELLED: "hostProcess",
        PROGRAM: "gmsaCredentialSpecName gmsaCredentialSpec runAsUserName",
    },
    "core.v1.SeccompProfile": {MODELLED: "type", PROFILE: "localhostProfile"},
    "core.v1.AppArmorProfile": {MODELLED: "type", PROFILE: "localhostProfile"},
    "core.v1.Sysctl": {MODELLED: "name", PROGRAM: "value", pods.is_unsafe_sysctl: "name"},
    # ---- Volumes
    "core.v1.VolumeMount": {
        MODELLED: "name",
        DATA: "readOnly recursiveReadOnly mountPath subPath mountPropagation subPathExpr",
        storage.mismatches_mode: "name",
        pods.lacks_sub_path: "subPath",
        pods.lacks_variable: "subPathExpr",
    },
    "core.v1.VolumeDevice": {DATA: "name devicePath", storage.mismatches_mode: "name"},
    "core.v1.Volume": {
        MODELLED: "name secret configMap projected persistentVolumeClaim",
        DATA: "emptyDir downwardAPI",
        NODE: "hostPath nfs azureFile csi image ephemeral",
        IN_TREE: (
            "gcePersistentDisk awsElasticBlockStore gitRepo iscsi glusterfs rbd flexVolume cinder cephfs flocker fc "
            "vsphereVolume quobyte azureDisk photonPersistentDisk portworxVolume scaleIO storageos"
        ),
        storage.is_restricted: "ephemeral",
    },
    "core.v1.HostPathVolumeSource": {NODE: "path type"},
    "core.v1.EmptyDirVolumeSource": {DATA: "medium", FAILURE: "sizeLimit"},
    "core.v1.NFSVolumeSource": {NODE: "server path readOnly"},
    "core.v1.AzureFileVolumeSource": {MODELLED: "secretName", NODE: "shareName readOnly"},
    "core.v1.CSIVolumeSource": {MODELLED: "nodePublishSecretRef", NODE: "driver readOnly fsType volumeAttributes"},
    "core.v1.ImageVolumeSource": {
        NODE: "reference pullPolicy",
        pods.is_invalid_image: "reference",
        pods.never_pulls: "pullPolicy",
    },
    "core.v1.SecretVolumeSource": {MODELLED: "secretName items optional", DATA: "defaultMode"},
    "core.v1.ConfigMapVolumeSource": {MODELLED: "name items optional", DATA: "defaultMode"},
    "core.v1.KeyToPath": {MODELLED: "key", DATA: "path mode"},
    "core.v1.DownwardAPIVolumeSource": {DATA: "items defaultMode"},
    "core.v1.DownwardAPIVolumeFile": {DATA: "path fieldRef resourceFieldRef mode"},
    "core.v1.ProjectedVolumeSource": {MODELLED: "sources", DATA: "defaultMode"},
    "core.v1.VolumeProjection": {
        MODELLED: "secret configMap",
        DATA: "downwardAPI serviceAccountToken",
        SIGNER: "clusterTrustBundle podCertificate",
    },
    "core.v1.SecretProjection": {MODELLED: "name items optional"},
    "core.v1.ConfigMapProjection": {MODELLED: "name items optional"},
    "core.v1.DownwardAPIProjection": {DATA: "items"},
    "core.v1.ServiceAccountTokenProjection": {DATA: "audience expirationSeconds path"},
    "core.v1.PersistentVolumeClaimVolumeSource": {MODELLED: "claimName", DATA: "readOnly", storage.repeats_claim: "claimName"},
    "core.v1.EphemeralVolumeSource": {NODE: "volumeClaimTemplate"},
    "core.v1.PersistentVolumeClaimTemplate": {NODE: "metadata spec", storage.needs_given_volume: "spec"},
    # ---- Claims
    "core.v1.PersistentVolumeClaim": {
        MODELLED: "kind apiVersion metadata spec",
        STATUS: "status",
        storage.needs_given_volume: "spec",
        storage.is_awaited_early: "spec",
    },
    "core.v1.PersistentVolumeClaimSpec": {
        MODELLED: "accessModes selector resources volumeName storageClassName volumeMode",
        POPULATED: "dataSource dataSourceRef volumeAttributesClassName",
        storage.mismatches_volume: "volumeName",
        storage.shares_single_disk: "accessModes",
    },
    "core.v1.VolumeResourceRequirements": {MODELLED: "requests", DATA: "limits"},
    # ---- Services and budgets
    "core.v1.ServiceSpec": {
        MODELLED: "ports selector clusterIP type publishNotReadyAddresses",
        NETWORK: (
            "clusterIPs externalIPs sessionAffinity loadBalancerIP loadBalancerSourceRanges externalName "
            "externalTrafficPolicy healthCheckNodePort sessionAffinityConfig ipFamilies ipFamilyPolicy "
            "allocateLoadBalancerNodePorts loadBalancerClass internalTrafficPolicy trafficDistribution"
        ),
        services.is_local_without_daemon: "internalTrafficPolicy",
        services.needs_ipv6: "ipFamilies ipFamilyPolicy",
    },
    "core.v1.ServicePort": {
        MODELLED: "name protocol port targetPort",
        NETWORK: "appProtocol nodePort",
        services.names_lacking_port: "targetPort",
        services.shares_node_port: "nodePort",
        services.leaves_port_range: "nodePort",
    },
    "core.v1.SessionAffinityConfig": {NETWORK: "clientIP"},
    "core.v1.ClientIPConfig": {NETWORK: "timeoutSeconds"},
    "policy.v1.PodDisruptionBudgetSpec": {MODELLED: "minAvailable selector maxUnavailable unhealthyPodEvictionPolicy"},
    # ---- Autoscalers. Those of autoscaling/v1 are converted first.
    "autoscaling.v2.HorizontalPodAutoscalerSpec": {
        MODELLED: "scaleTargetRef minReplicas maxReplicas metrics",
        LOAD: "behavior",
        releases.precedes_target: "scaleTargetRef",
    },
    "autoscaling.v2.CrossVersionObjectReference": {MODELLED: "kind name apiVersion"},
    "autoscaling.v2.MetricSpec": {MODELLED: "type resource containerResource", LOAD: "object pods external"},
    "autoscaling.v2.ResourceMetricSource": {MODELLED: "name target"},
    "autoscaling.v2.ContainerResourceMetricSource": {MODELLED: "name target container"},
    "autoscaling.v2.MetricTarget": {MODELLED: "averageUtilization", LOAD: "type value averageValue"},
    "autoscaling.v2.ObjectMetricSource": {LOAD: "describedObject target metric"},
    "autoscaling.v2.PodsMetricSource": {LOAD: "metric target"},
    "autoscaling.v2.ExternalMetricSource": {LOAD: "metric target"},
    "autoscaling.v2.MetricIdentifier": {LOAD: "name selector"},
    "autoscaling.v2.HorizontalPodAutoscalerBehavior": {LOAD: "scaleUp scaleDown"},
    "autoscaling.v2.HPAScalingRules": {LOAD: "stabilizationWindowSeconds selectPolicy policies tolerance"},
    "autoscaling.v2.HPAScalingPolicy": {LOAD: "type value periodSeconds"},
}

DEPLOYER_DOMAINS = (".helm.sh", ".argocd.argoproj.io", ".fluxcd.io")
ANNOTATIONS: dict[Row, str] = {
    MODELLED: (
        "helm.sh/hook helm.sh/hook-weight helm.sh/hook-delete-policy helm.sh/resource-policy "
        "argocd.argoproj.io/hook argocd.argoproj.io/hook-delete-policy argocd.argoproj.io/sync-wave "
        "argocd.argoproj.io/sync-options kustomize.toolkit.fluxcd.io/prune kustomize.toolkit.fluxcd.io/force"
    ),
    RECORD: (
        "helm.sh/chart helm.sh/hook-output-log-policy meta.helm.sh/release-name meta.helm.sh/release-namespace "
        "argocd.argoproj.io/tracking-id argocd.argoproj.io/installation-id argocd.argoproj.io/instance "
        "argocd.argoproj.io/managed-by argocd.argoproj.io/managed-by-url argocd.argoproj.io/ignore-default-links "
        "argocd.argoproj.io/ignore-healthcheck link.argocd.argoproj.io/* pref.argocd.argoproj.io/* "
        "event.toolkit.fluxcd.io/* kustomize.toolkit.fluxcd.io/checksum fluxcd.io/sync-checksum "
        "helm.fluxcd.io/antecedent"
    ),
    TIME: "helm.sh/hook-delete-timeout argocd.argoproj.io/deletion-approved",
    RENDERING: (
        "argocd.argoproj.io/compare-options argocd.argoproj.io/refresh argocd.argoproj.io/hydrate "
        "argocd.argoproj.io/application-set-refresh argocd.argoproj.io/manifest-generate-paths "
        "argocd.argoproj.io/skip-reconcile argocd.argoproj.io/ignore-resource-updates "
        "kustomize.toolkit.fluxcd.io/substitute kustomize.toolkit.fluxcd.io/decrypt "
        "kustomize.toolkit.fluxcd.io/reconcile kustomize.toolkit.fluxcd.io/ssa "
        "helm.toolkit.fluxcd.io/driftDetection reconcile.fluxcd.io/* fluxcd.io/automated fluxcd.io/locked* "
        "fluxcd.io/tag.* filter.fluxcd.io/*"
    ),
    releases.has_unknown_phase: "helm.sh/hook argocd.argoproj.io/hook",
    releases.is_serving_hook: "helm.sh/hook argocd.argoproj.io/hook",
    releases.runs_on_rollback: "helm.sh/hook",
    releases.is_no_integer: "helm.sh/hook-weight argocd.argoproj.io/sync-wave",
    releases.is_never_deleted: "helm.sh/hook-delete-policy argocd.argoproj.io/hook-delete-policy",
    releases.has_unknown_option: "argocd.argoproj.io/sync-options",
    releases.is_replaced: "argocd.argoproj.io/sync-options",
    releases.is_forced: "argocd.argoproj.io/sync-options",
    releases.is_not_reconciled: "kustomize.toolkit.fluxcd.io/reconcile kustomize.toolkit.fluxcd.io/ssa",
}
