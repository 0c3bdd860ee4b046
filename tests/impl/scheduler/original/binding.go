package main

import (
	"context"
	"errors"
	"slices"
	"sync"

	v1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

// Binding has the volume or claim that the scheduler has written for a pod, and the result of its wait for them.
type Binding struct {
	Written   []runtime.Object `json:"written"`
	IsWaiting bool             `json:"is_waiting"`
	Failure   string           `json:"failure"`
}

// bindVolumes runs Reserve and PreBind. The changes follow the first write.
func bindVolumes(ctx context.Context, plugins framework.Framework, state fwk.CycleState, pod *v1.Pod, node string, changes []Change) *Binding {
	binding := &Binding{Written: []runtime.Object{}}
	client := plugins.ClientSet().(*fake.Clientset)
	applyChanges := sync.OnceFunc(func() {
		for _, change := range changes {
			must(apply(plugins, client.Tracker(), change))
		}
	})
	client.PrependReactor("update", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		written := action.(clienttesting.UpdateAction).GetObject()
		binding.Written = append(binding.Written, written.DeepCopyObject())
		written.(metav1.Object).SetResourceVersion("2")
		// The scheduler must not observe its own version before a later one, or the result would depend on its informers' lag.
		if !slices.ContainsFunc(changes, func(change Change) bool { return change.Resource == action.GetResource().Resource }) {
			must(client.Tracker().Update(action.GetResource(), written, action.GetNamespace()))
		}
		applyChanges()
		return true, written, nil
	})
	assumed := pod.DeepCopy()
	assumed.Spec.NodeName = node
	must(plugins.RunReservePluginsReserve(ctx, state, assumed, node).AsError())
	status := plugins.RunPreBindPlugins(ctx, state, assumed, node)
	binding.IsWaiting = errors.Is(status.AsError(), context.DeadlineExceeded)
	if !binding.IsWaiting {
		binding.Failure = status.Message()
	}
	return binding
}

// apply changes a volume or a claim, or deletes a node.
func apply(plugins framework.Framework, tracker clienttesting.ObjectTracker, change Change) error {
	resource := v1.SchemeGroupVersion.WithResource(change.Resource)
	older, newer := object(change.Resource, change.Old), object(change.Resource, change.New)
	switch {
	case change.Resource == "nodes":
		return plugins.SharedInformerFactory().Core().V1().Nodes().Informer().GetStore().Delete(older)
	case newer == nil:
		return tracker.Delete(resource, older.(metav1.Object).GetNamespace(), older.(metav1.Object).GetName())
	case older == nil:
		return tracker.Add(newer)
	}
	return tracker.Update(resource, newer, newer.(metav1.Object).GetNamespace())
}
