// Flux-sync applies the manifest on its standard input to the cluster of KUBECONFIG, and prints what it did to each
// object. It uses Flux's library with the options of kustomize-controller, so it corrects drift as one sync of a
// Kustomization does. It prunes nothing, and ignores the annotations with which an object opts out of Flux's defaults.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/normalize"
	"github.com/fluxcd/pkg/ssa/utils"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var owner = ssa.Owner{Field: "kustomize-controller", Group: "kustomize.toolkit.fluxcd.io"}

// Flux takes over the fields of these managers, and so removes those that the manifest lacks. A name matches as a
// prefix: "kubectl" includes "kubectl-rollout".
var cleanup = ssa.ApplyCleanupOptions{
	Annotations: []string{corev1.LastAppliedConfigAnnotation},
	FieldManagers: []ssa.FieldManager{
		{Name: "kubectl", OperationType: metav1.ManagedFieldsOperationApply},
		{Name: "kubectl", OperationType: metav1.ManagedFieldsOperationUpdate},
		{Name: "before-first-apply", OperationType: metav1.ManagedFieldsOperationUpdate},
		{Name: owner.Field, OperationType: metav1.ManagedFieldsOperationUpdate},
	},
}

func main() {
	if err := sync(); err != nil {
		fmt.Fprintln(os.Stderr, "flux-sync:", err)
		os.Exit(1)
	}
}

func sync() error {
	manager, err := connect(os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	objects, err := utils.ReadObjects(os.Stdin)
	if err != nil {
		return err
	}
	// The library skips what it doesn't recognize, and a test would pass without any sync.
	if len(objects) == 0 {
		return errors.New("the manifest has no objects")
	}
	manager.SetOwnerLabels(objects, "apps", "flux-system")
	if err := normalize.UnstructuredList(objects); err != nil {
		return err
	}
	options := ssa.DefaultApplyOptions()
	options.Cleanup = cleanup
	changes, err := manager.ApplyAllStaged(context.Background(), objects, options)
	if err != nil {
		return err
	}
	fmt.Println(changes)
	return nil
}

func connect(kubeconfig string) (*ssa.ResourceManager, error) {
	// Without a file, client-go would use the cluster that this program runs in.
	if kubeconfig == "" {
		return nil, errors.New("KUBECONFIG is not set")
	}
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, err
	}
	cluster, err := client.New(config, client.Options{})
	if err != nil {
		return nil, err
	}
	poller := polling.NewStatusPoller(cluster, cluster.RESTMapper(), polling.Options{})
	return ssa.NewResourceManager(cluster, poller, owner), nil
}
