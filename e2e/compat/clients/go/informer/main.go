// Shared informers and leader election of client-go, while a master is killed: every write that was acknowledged reaches the informer, and of two
// candidates one leads at any time.
package main

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"trimast.local/clients/internal/session"
)

const mapCount = 20

func main() {
	config := session.Config()
	client := kubernetes.NewForConfigOrDie(config)
	namespace := session.Namespace()
	seen := newRecord()

	factory := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithNamespace(namespace))
	informer := factory.Core().V1().ConfigMaps().Informer()
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(object any) { seen.saw(object.(*corev1.ConfigMap)) },
		UpdateFunc: func(_, object any) { seen.saw(object.(*corev1.ConfigMap)) },
		DeleteFunc: func(object any) {
			if final, ok := object.(cache.DeletedFinalStateUnknown); ok {
				object = final.Obj
			}
			seen.lost(object.(*corev1.ConfigMap))
		},
	})
	session.Must(err)
	stop := make(chan struct{})
	factory.Start(stop)
	factory.WaitForCacheSync(stop)

	electing, endElection := context.WithCancel(context.Background())
	terms := &election{}
	var candidates sync.WaitGroup
	for _, name := range []string{"one", "two"} {
		candidates.Add(1)
		go func() {
			defer candidates.Done()
			terms.run(electing, client, namespace, name)
		}()
	}
	if !session.Until(session.SettleWithin, func() bool { return terms.led() > 0 }) {
		session.Must(fmt.Errorf("nobody was elected"))
	}

	written := newRecord()
	ctx := session.Ready()
	refused := 0
	for round := 0; ctx.Err() == nil; round++ {
		name := fmt.Sprintf("m-%d", round%mapCount)
		if err := write(client, namespace, name, round, written); err != nil {
			refused++
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(5 * time.Millisecond)
	}

	// What was not acknowledged may have happened; a last write of each name says how it ends.
	for index := range mapCount {
		name := fmt.Sprintf("m-%d", index)
		final := corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: map[string]string{"round": "last"}}
		if !session.Until(session.SettleWithin, func() bool {
			_, err := client.CoreV1().ConfigMaps(namespace).Update(context.Background(), &final, metav1.UpdateOptions{})
			if apierrors.IsNotFound(err) {
				_, err = client.CoreV1().ConfigMaps(namespace).Create(context.Background(), &final, metav1.CreateOptions{})
			}
			return err == nil
		}) {
			session.Must(fmt.Errorf("%q could not be written in the end", name))
		}
		written.put(name, "last")
	}
	same := session.Until(session.SettleWithin, func() bool { return maps.Equal(seen.now(), written.now()) })
	missed := written.missedBy(seen)
	endElection()
	candidates.Wait()
	session.Say(map[string]any{
		"event": "result", "acknowledged": written.count(), "refused": refused, "same": same, "missed": missed,
		"terms": terms.led(), "twoLeaders": terms.twoAtOnce(),
	})
}

// write creates, updates, patches or deletes, in turn.
func write(client kubernetes.Interface, namespace, name string, round int, written *record) error {
	configMaps := client.CoreV1().ConfigMaps(namespace)
	ctx, end := context.WithTimeout(context.Background(), 10*time.Second)
	defer end()
	value := strconv.Itoa(round)
	data := map[string]string{"round": value}
	var err error
	switch round / mapCount % 4 {
	case 0:
		_, err = configMaps.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: data}, metav1.CreateOptions{})
	case 1:
		_, err = configMaps.Update(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: data}, metav1.UpdateOptions{})
	case 2:
		_, err = configMaps.Patch(ctx, name, types.MergePatchType, []byte(`{"data":{"round":"`+value+`"}}`), metav1.PatchOptions{})
	default:
		if err = configMaps.Delete(ctx, name, metav1.DeleteOptions{}); err == nil {
			written.forget(name)
		}
		return err
	}
	if err == nil {
		written.put(name, value)
	}
	return err
}

// record is what somebody knows: the last value of each name, and every value that there ever was.
type record struct {
	mutex sync.Mutex
	last  map[string]string
	ever  map[string]bool
}

func newRecord() *record { return &record{last: map[string]string{}, ever: map[string]bool{}} }

func (r *record) put(name, value string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.last[name] = value
	r.ever[name+"="+value] = true
}

func (r *record) forget(name string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	delete(r.last, name)
}

func (r *record) saw(object *corev1.ConfigMap) {
	if value, ok := object.Data["round"]; ok {
		r.put(object.Name, value)
	}
}

func (r *record) lost(object *corev1.ConfigMap) { r.forget(object.Name) }

func (r *record) now() map[string]string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return maps.Clone(r.last)
}

func (r *record) count() int {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return len(r.ever)
}

func (r *record) missedBy(other *record) []string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	other.mutex.Lock()
	defer other.mutex.Unlock()
	missed := []string{}
	for key := range r.ever {
		if !other.ever[key] {
			missed = append(missed, key)
		}
	}
	return missed
}

// election counts who leads.
type election struct {
	mutex   sync.Mutex
	leading int
	terms   int
	two     bool
}

func (e *election) run(ctx context.Context, client kubernetes.Interface, namespace, name string) {
	lock := &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Name: "chair", Namespace: namespace},
		Client:     client.CoordinationV1(),
		LockConfig: resourcelock.ResourceLockConfig{Identity: name},
	}
	for ctx.Err() == nil {
		leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
			Lock: lock, ReleaseOnCancel: true,
			LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: time.Second,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(leading context.Context) {
					e.change(1)
					<-leading.Done()
					e.change(-1)
				},
				OnStoppedLeading: func() {},
			},
		})
	}
}

func (e *election) change(by int) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	e.leading += by
	if by > 0 {
		e.terms++
	}
	e.two = e.two || e.leading > 1
}

func (e *election) led() int {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.terms
}

func (e *election) twoAtOnce() bool {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.two
}
