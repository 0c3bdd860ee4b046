package main

import (
	"context"
	"errors"
	"math"
	"sort"
	"time"

	v1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/events"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
	"k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/feature"
	"k8s.io/kubernetes/pkg/scheduler/profile"
)

type Status struct {
	By      string   `json:"by"`
	Code    string   `json:"code"`
	Reasons []string `json:"reasons"`
}

type Candidate struct {
	Node       string   `json:"node"`
	Victims    []string `json:"victims"`
	Violations int64    `json:"violations"`
}

// Answer has either a node or a message. Scores are those of all feasible nodes.
type Answer struct {
	ID         int                         `json:"id"`
	Node       string                      `json:"node"`
	Message    string                      `json:"message"`
	RejectedBy []string                    `json:"rejected_by"`
	Refused    map[string]Status           `json:"refused"`
	Scores     map[string]map[string]int64 `json:"scores"`
	Candidates []Candidate                 `json:"candidates"`
	Hints      []map[string]bool           `json:"hints"`
	IsGated    bool                        `json:"is_gated"`
	Nomination *string                     `json:"nomination"` // nil if the pod keeps the one that it has
	Binding    *Binding                    `json:"binding"`
}

func decide(given Case) Answer {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	pod := object("pods", given.Pod).(*v1.Pod)
	sched := start(ctx, given, pod)
	plugins := sched.Profiles[v1.DefaultSchedulerName]
	snapshot := plugins.SnapshotSharedLister().(*cache.Snapshot)
	must(sched.Cache.UpdateSnapshot(klog.FromContext(ctx), snapshot))

	answer := Answer{ID: given.ID}
	for _, plugin := range plugins.PreEnqueuePlugins() {
		if status := plugin.PreEnqueue(ctx, pod); !status.IsSuccess() {
			answer.IsGated, answer.Message, answer.RejectedBy = true, status.Message(), []string{plugin.Name()}
		}
	}
	state := framework.NewCycleState()
	if !answer.IsGated {
		result, err := schedulePod(ctx, sched, plugins, state, pod)
		answer.Node = result.SuggestedHost
		answer.Refused, answer.Scores = judge(ctx, plugins, pod, snapshot)
		var unfit *framework.FitError
		if errors.As(err, &unfit) {
			answer.RejectedBy = sets.List(unfit.Diagnosis.UnschedulablePlugins)
			answer.Candidates = candidates(ctx, plugins, given, pod, state, snapshot, unfit)
			found, status := plugins.RunPostFilterPlugins(ctx, state, pod, unfit.Diagnosis.NodeToStatus)
			unfit.Diagnosis.PostFilterMsg = status.Message()
			if found != nil && found.Mode() == overridesNomination {
				answer.Nomination = &found.NominatedNodeName
			}
		}
		if err != nil {
			answer.Message = err.Error()
		}
	}
	for _, change := range given.Changes {
		answer.Hints = append(answer.Hints, hints(ctx, plugins, pod, answer.RejectedBy, change))
	}
	if given.Meanwhile != nil && answer.Node != "" {
		answer.Binding = bindVolumes(ctx, plugins, state, pod, answer.Node, given.Meanwhile)
	}
	return answer
}

// start returns a scheduler that knows the cluster. Nodes and pods come in their order, all else through informers.
func start(ctx context.Context, given Case, pod *v1.Pod) *scheduler.Scheduler {
	var others []runtime.Object
	for resource, values := range given.Cluster {
		for _, value := range values {
			if resource != "nodes" && resource != "pods" {
				others = append(others, object(resource, value))
			}
		}
	}
	client := fake.NewSimpleClientset(others...)
	informers := scheduler.NewInformerFactory(client, 0)
	recorder := profile.NewRecorderFactory(events.NewBroadcaster(&events.EventSinkImpl{Interface: client.EventsV1()}))
	var options []scheduler.Option
	if given.Configuration != nil {
		decoded, _, err := scheme.Codecs.UniversalDecoder().Decode(given.Configuration, nil, nil)
		must(err)
		options = append(options, scheduler.WithProfiles(decoded.(*config.KubeSchedulerConfiguration).Profiles...))
	}
	sched, err := scheduler.New(ctx, client, informers, nil, recorder, options...)
	must(err)
	informers.Start(ctx.Done())
	informers.WaitForCacheSync(ctx.Done())
	must(sched.WaitForHandlersSync(ctx))
	if len(given.Cluster["persistentvolumeclaims"]) > 0 {
		time.Sleep(time.Second) // The caches of VolumeBinding follow the informers, and offer nothing to wait for.
	}
	pods, logger := informers.Core().V1().Pods().Informer().GetStore(), klog.FromContext(ctx)
	for _, value := range given.Cluster["nodes"] {
		node := object("nodes", value).(*v1.Node)
		must(informers.Core().V1().Nodes().Informer().GetStore().Add(node))
		sched.Cache.AddNode(logger, node)
	}
	must(pods.Add(pod))
	for _, value := range given.Cluster["pods"] {
		other := object("pods", value).(*v1.Pod)
		if other.Status.Phase == v1.PodSucceeded || other.Status.Phase == v1.PodFailed {
			continue
		}
		must(pods.Add(other))
		if other.Spec.NodeName != "" {
			must(sched.Cache.AddPod(logger, other))
		} else if other.Status.NominatedNodeName != "" {
			enqueue(ctx, sched, other)
		}
	}
	return sched
}

// judge returns why nodes are refused, and the scores of the others. Both are nil if a PreFilter refuses the pod.
func judge(ctx context.Context, plugins framework.Framework, pod *v1.Pod, snapshot *cache.Snapshot) (map[string]Status, map[string]map[string]int64) {
	state := framework.NewCycleState()
	only, status, _ := plugins.RunPreFilterPlugins(ctx, state, pod)
	if !status.IsSuccess() {
		return nil, nil
	}
	refused, scores := map[string]Status{}, map[string]map[string]int64{}
	var feasible []fwk.NodeInfo
	nodes, err := snapshot.NodeInfos().List()
	must(err)
	for _, node := range nodes {
		name := node.Node().Name
		if !only.AllNodes() && !only.NodeNames.Has(name) {
			continue
		}
		if status := plugins.RunFilterPluginsWithNominatedPods(ctx, state, pod, node); status.IsSuccess() {
			feasible = append(feasible, node)
		} else {
			reasons := append([]string{}, status.Reasons()...)
			sort.Strings(reasons)
			refused[name] = Status{status.Plugin(), status.Code().String(), reasons}
		}
	}
	if len(feasible) > 1 {
		must(plugins.RunPreScorePlugins(ctx, state, pod, feasible).AsError())
		found, status := plugins.RunScorePlugins(ctx, state, pod, feasible)
		must(status.AsError())
		for _, node := range found {
			scores[node.Name] = map[string]int64{"total": node.TotalScore}
			for _, each := range node.Scores {
				scores[node.Name][each.Name] = each.Score
			}
		}
	}
	return refused, scores
}

// candidates returns all nodes on which preemption helps.
func candidates(ctx context.Context, plugins framework.Framework, given Case, pod *v1.Pod, state fwk.CycleState, snapshot *cache.Snapshot, unfit *framework.FitError) []Candidate {
	args := &config.DefaultPreemptionArgs{MinCandidateNodesPercentage: 100, MinCandidateNodesAbsolute: 100}
	preemption, err := defaultpreemption.New(ctx, args, plugins, feature.NewSchedulerFeaturesFromGates(utilfeature.DefaultFeatureGate))
	must(err)
	nodes, err := unfit.Diagnosis.NodeToStatus.NodesForStatusCode(snapshot.NodeInfos(), fwk.Unschedulable)
	must(err)
	if len(nodes) == 0 || unfit.Diagnosis.PreFilterMsg != "" {
		return nil
	}
	var budgets []*policyv1.PodDisruptionBudget
	for _, value := range given.Cluster["poddisruptionbudgets"] {
		budgets = append(budgets, object("poddisruptionbudgets", value).(*policyv1.PodDisruptionBudget))
	}
	found, _, err := preemption.Evaluator.DryRunPreemption(ctx, state, pod, nodes, budgets, 0, math.MaxInt16)
	must(err)
	var shown []Candidate
	for _, each := range found {
		next := Candidate{each.Name(), nil, each.Victims().NumPDBViolations}
		for _, victim := range each.Victims().Pods {
			next.Victims = append(next.Victims, victim.Namespace+"/"+victim.Name)
		}
		shown = append(shown, next)
	}
	return shown
}
