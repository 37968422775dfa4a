package main

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// LampSpec is what is wanted.
type LampSpec struct {
	Colour string `json:"colour"`
}

// LampStatus is what the operator has done about it.
type LampStatus struct {
	Shown              string `json:"shown,omitempty"`
	ObservedGeneration int64  `json:"observedGeneration,omitempty"`
}

// Lamp is the custom resource; its definition is ../lamps.yaml.
type Lamp struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              LampSpec   `json:"spec"`
	Status            LampStatus `json:"status,omitempty"`
}

// LampList is a list of lamps.
type LampList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Lamp `json:"items"`
}

// DeepCopyObject is what a runtime.Object needs; all fields beside the metadata are plain values.
func (lamp *Lamp) DeepCopyObject() runtime.Object {
	copied := *lamp
	copied.ObjectMeta = *lamp.ObjectMeta.DeepCopy()
	return &copied
}

// DeepCopyObject copies each lamp.
func (list *LampList) DeepCopyObject() runtime.Object {
	copied := *list
	copied.Items = make([]Lamp, len(list.Items))
	for index := range list.Items {
		copied.Items[index] = *list.Items[index].DeepCopyObject().(*Lamp)
	}
	return &copied
}
