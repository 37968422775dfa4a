// An operator as kubebuilder lays it out: a manager of controller-runtime with leader election, a custom resource with a status, and objects that it
// owns. It is kept busy while a master is killed; in the end everything is as the custom resources want it.
package main

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/scheme"

	"trimast.local/clients/internal/session"
)

const (
	finalizer   = "clients.example.com/farewell"
	lampsAtOnce = 8
)

type reconciler struct {
	client.Client
	scheme *runtime.Scheme
}

// Reconcile makes a ConfigMap for each lamp, says so in its status, and holds a lamp that goes until its farewell is written.
func (r *reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	var lamp Lamp
	if err := r.Get(ctx, request.NamespacedName, &lamp); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !lamp.DeletionTimestamp.IsZero() {
		if controllerutil.RemoveFinalizer(&lamp, finalizer) {
			return ctrl.Result{}, r.Update(ctx, &lamp)
		}
		return ctrl.Result{}, nil
	}
	if controllerutil.AddFinalizer(&lamp, finalizer) {
		return ctrl.Result{}, r.Update(ctx, &lamp)
	}
	owned := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: lamp.Name, Namespace: lamp.Namespace}}
	if _, err := controllerutil.CreateOrUpdate(ctx, r.Client, owned, func() error {
		owned.Data = map[string]string{"colour": lamp.Spec.Colour}
		return controllerutil.SetControllerReference(&lamp, owned, r.scheme)
	}); err != nil {
		return ctrl.Result{}, err
	}
	if lamp.Status.Shown == lamp.Spec.Colour && lamp.Status.ObservedGeneration == lamp.Generation {
		return ctrl.Result{}, nil
	}
	lamp.Status = LampStatus{Shown: lamp.Spec.Colour, ObservedGeneration: lamp.Generation}
	return ctrl.Result{}, r.Status().Update(ctx, &lamp)
}

func main() {
	ctrl.SetLogger(zap.New(zap.UseDevMode(false)))
	known := runtime.NewScheme()
	session.Must(clientgoscheme.AddToScheme(known))
	builder := &scheme.Builder{GroupVersion: schema.GroupVersion{Group: "clients.example.com", Version: "v1"}}
	session.Must(builder.Register(&Lamp{}, &LampList{}).AddToScheme(known))
	namespace := session.Namespace()
	renewDeadline, leaseDuration, retryPeriod := 10*time.Second, 15*time.Second, time.Second
	manager, err := ctrl.NewManager(session.Config(), ctrl.Options{
		Scheme:                        known,
		Metrics:                       metricsserver.Options{BindAddress: "0"},
		Cache:                         cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {}}},
		LeaderElection:                true,
		LeaderElectionID:              "operator.clients.example.com",
		LeaderElectionNamespace:       namespace,
		LeaderElectionReleaseOnCancel: true,
		RenewDeadline:                 &renewDeadline, LeaseDuration: &leaseDuration, RetryPeriod: &retryPeriod,
	})
	session.Must(err)
	session.Must(ctrl.NewControllerManagedBy(manager).For(&Lamp{}).Owns(&corev1.ConfigMap{}).
		Complete(&reconciler{Client: manager.GetClient(), scheme: known}))
	running, end := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- manager.Start(running) }()
	<-manager.Elected()

	direct, err := client.New(session.Config(), client.Options{Scheme: known})
	session.Must(err)
	ctx := session.Ready()
	acknowledged, refused := 0, 0
	for round := 0; ctx.Err() == nil; round++ {
		if err := write(direct, namespace, round); err == nil || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
			acknowledged++
		} else {
			refused++
		}
		time.Sleep(30 * time.Millisecond)
	}
	settled := session.Until(session.SettleWithin, func() bool { return isSettled(direct, namespace) })
	stillRunning := len(ended) == 0
	end()
	session.Must(<-ended)
	session.Say(map[string]any{
		"event": "result", "acknowledged": acknowledged, "refused": refused, "same": settled, "stillRunning": stillRunning,
	})
}

// write makes, changes or deletes a lamp, in turn.
func write(direct client.Client, namespace string, round int) error {
	ctx, end := context.WithTimeout(context.Background(), 10*time.Second)
	defer end()
	name := nameOf(round)
	lamp := Lamp{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace}, Spec: LampSpec{Colour: fmt.Sprintf("c%d", round)}}
	if round%29 == 28 {
		return client.IgnoreNotFound(direct.Delete(ctx, &lamp))
	}
	err := direct.Create(ctx, &lamp)
	if !apierrors.IsAlreadyExists(err) {
		return err
	}
	patch := fmt.Appendf(nil, `{"spec":{"colour":"c%d"}}`, round)
	return client.IgnoreNotFound(direct.Patch(ctx, &lamp, client.RawPatch("application/merge-patch+json", patch)))
}

func nameOf(round int) string { return fmt.Sprintf("lamp-%d", round%lampsAtOnce) }

// isSettled asks the API, not the manager's cache.
func isSettled(direct client.Client, namespace string) bool {
	var lamps LampList
	var owned corev1.ConfigMapList
	ctx := context.Background()
	if direct.List(ctx, &lamps, client.InNamespace(namespace)) != nil || direct.List(ctx, &owned, client.InNamespace(namespace)) != nil {
		return false
	}
	colours := map[string]string{}
	for _, item := range owned.Items {
		if len(item.OwnerReferences) > 0 {
			colours[item.Name] = item.Data["colour"]
		}
	}
	for _, lamp := range lamps.Items {
		if !lamp.DeletionTimestamp.IsZero() || lamp.Status.Shown != lamp.Spec.Colour || colours[lamp.Name] != lamp.Spec.Colour {
			return false
		}
		delete(colours, lamp.Name)
	}
	// What is left belongs to lamps that are gone: the garbage collector takes it.
	return len(lamps.Items) > 0 && len(colours) == 0
}
