// What is specific to the interfaces of Kubernetes 1.36.
package main

import (
	"context"

	v1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

const overridesNomination = fwk.ModeOverride

func schedulePod(ctx context.Context, sched *scheduler.Scheduler, plugins framework.Framework, state fwk.CycleState, pod *v1.Pod) (scheduler.ScheduleResult, error) {
	info, err := framework.NewPodInfo(pod)
	must(err)
	return sched.SchedulePod(ctx, plugins, state, &framework.QueuedPodInfo{PodInfo: info})
}

func enqueue(ctx context.Context, sched *scheduler.Scheduler, pod *v1.Pod) {
	sched.SchedulingQueue.Add(ctx, pod)
}
