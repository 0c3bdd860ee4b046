package main

import (
	"context"
	"encoding/json"
	"slices"

	v1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

// Change is an object before and after; one of them may be missing.
type Change struct {
	Resource string          `json:"resource"`
	Old      json.RawMessage `json:"old"`
	New      json.RawMessage `json:"new"`
}

var resources = map[string]fwk.EventResource{
	"nodes": fwk.Node, "persistentvolumes": fwk.PersistentVolume, "persistentvolumeclaims": fwk.PersistentVolumeClaim,
	"storageclasses": fwk.StorageClass, "csinodes": fwk.CSINode, "csidrivers": fwk.CSIDriver, "csistoragecapacities": fwk.CSIStorageCapacity,
	"volumeattachments": fwk.VolumeAttachment,
}
var taintsChanged = fwk.ClusterEvent{Resource: fwk.Node, ActionType: fwk.UpdateNodeTaint}

// hints returns whether each plugin that has rejected the pod retries it after a change (scheduler.go, buildQueueingHintMap).
func hints(ctx context.Context, plugins framework.Framework, pod *v1.Pod, rejecting []string, change Change) map[string]bool {
	var before, after any
	if older := object(change.Resource, change.Old); older != nil {
		before = older
	}
	if newer := object(change.Resource, change.New); newer != nil {
		after = newer
	}
	happened := eventsOf(change.Resource, before, after)
	answers := map[string]bool{}
	for _, plugin := range plugins.EnqueueExtensions() {
		if !slices.Contains(rejecting, plugin.Name()) {
			continue
		}
		registered, err := plugin.EventsToRegister(ctx)
		must(err)
		answers[plugin.Name()] = false
		var actions fwk.ActionType
		for _, each := range registered {
			if each.Event.Resource == fwk.Node {
				actions |= each.Event.ActionType
			}
			if hasAny(happened, each.Event) {
				hint, err := fwk.Queue, error(nil)
				if each.QueueingHintFn != nil {
					hint, err = each.QueueingHintFn(klog.FromContext(ctx), pod, before, after)
				}
				answers[plugin.Name()] = answers[plugin.Name()] || err != nil || hint == fwk.Queue
			}
		}
		if actions&fwk.Add != 0 && actions&fwk.UpdateNodeTaint == 0 && hasAny(happened, taintsChanged) {
			answers[plugin.Name()] = true
		}
	}
	return answers
}

func hasAny(happened []fwk.ClusterEvent, registered fwk.ClusterEvent) bool {
	return slices.ContainsFunc(happened, func(each fwk.ClusterEvent) bool { return framework.MatchClusterEvents(registered, each) })
}

func eventsOf(resource string, before, after any) []fwk.ClusterEvent {
	switch {
	case before == nil && resource == "pods":
		return []fwk.ClusterEvent{framework.EventAssignedPodAdd}
	case after == nil && resource == "pods":
		return []fwk.ClusterEvent{framework.EventAssignedPodDelete}
	case before == nil:
		return []fwk.ClusterEvent{{Resource: resources[resource], ActionType: fwk.Add}}
	case after == nil:
		return []fwk.ClusterEvent{{Resource: resources[resource], ActionType: fwk.Delete}}
	case resource == "pods":
		return framework.PodSchedulingPropertiesChange(after.(*v1.Pod), before.(*v1.Pod))
	case resource == "nodes":
		return framework.NodeSchedulingPropertiesChange(after.(*v1.Node), before.(*v1.Node))
	}
	return []fwk.ClusterEvent{{Resource: resources[resource], ActionType: fwk.Update}}
}
