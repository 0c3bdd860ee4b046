// Decides about pods with the code of kube-scheduler itself: a case in each line, an answer in each line.
package main

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	v1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
)

const workers = 32 // a case waits for informers most of the time

type Case struct {
	ID      int                          `json:"id"`
	Cluster map[string][]json.RawMessage `json:"cluster"`
	Pod     json.RawMessage              `json:"pod"`
	Changes []Change                     `json:"changes"`
	// A KubeSchedulerConfiguration, unless it is the default.
	Configuration json.RawMessage `json:"configuration"`
	// If given, the pod's volumes are bound, and these changes happen while the scheduler waits for that.
	Meanwhile []Change `json:"meanwhile"`
}

func main() {
	klog.LogToStderr(false)
	klog.SetOutput(io.Discard)
	cases, answers := make(chan Case), make(chan Answer)
	var group sync.WaitGroup
	for range workers {
		group.Add(1)
		go func() {
			defer group.Done()
			for each := range cases {
				answers <- decide(each)
			}
		}()
	}
	go func() {
		decoder := json.NewDecoder(bufio.NewReader(os.Stdin))
		for decoder.More() {
			var next Case
			must(decoder.Decode(&next))
			cases <- next
		}
		close(cases)
		group.Wait()
		close(answers)
	}()
	encoder := json.NewEncoder(os.Stdout)
	for answer := range answers {
		must(encoder.Encode(answer))
	}
}

// object returns a resource's object with the defaults that matter, or nil.
func object(resource string, value json.RawMessage) runtime.Object {
	if len(value) == 0 || string(value) == "null" {
		return nil
	}
	found := map[string]runtime.Object{
		"nodes": &v1.Node{}, "pods": &v1.Pod{}, "namespaces": &v1.Namespace{}, "services": &v1.Service{},
		"replicationcontrollers": &v1.ReplicationController{}, "replicasets": &appsv1.ReplicaSet{}, "statefulsets": &appsv1.StatefulSet{},
		"poddisruptionbudgets": &policyv1.PodDisruptionBudget{}, "persistentvolumes": &v1.PersistentVolume{},
		"persistentvolumeclaims": &v1.PersistentVolumeClaim{}, "storageclasses": &storagev1.StorageClass{}, "csinodes": &storagev1.CSINode{},
		"csidrivers": &storagev1.CSIDriver{}, "csistoragecapacities": &storagev1.CSIStorageCapacity{},
		"volumeattachments": &storagev1.VolumeAttachment{},
	}[resource]
	must(json.Unmarshal(value, found))
	if pod, ok := found.(*v1.Pod); ok {
		pod.Spec.SchedulerName = v1.DefaultSchedulerName
		pod.UID = types.UID(pod.Namespace + "/" + pod.Name)
	}
	return found
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
