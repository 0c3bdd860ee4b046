// What is specific to the interfaces of Kubernetes 1.34.
package main

import (
	"context"

	v1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

const overridesNomination = framework.ModeOverride

func schedulePod(ctx context.Context, sched *scheduler.Scheduler, plugins framework.Framework, state fwk.CycleState, pod *v1.Pod) (scheduler.ScheduleResult, error) {
	return sched.SchedulePod(ctx, plugins, state, pod)
}

func enqueue(ctx context.Context, sched *scheduler.Scheduler, pod *v1.Pod) {
	sched.SchedulingQueue.Add(klog.FromContext(ctx), pod)
}
