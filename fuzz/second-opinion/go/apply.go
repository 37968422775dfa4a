package main

import (
	"encoding/json"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/kubernetes/scheme"
)

type applyStep struct {
	Manager string         `json:"manager"`
	Apply   bool           `json:"apply"`
	Force   bool           `json:"force"`
	Object  map[string]any `json:"object"`
}

type applyCase struct {
	APIVersion string      `json:"apiVersion"`
	Kind       string      `json:"kind"`
	Steps      []applyStep `json:"steps"`
}

type owner struct {
	Manager   string          `json:"manager"`
	Operation string          `json:"operation"`
	Fields    json.RawMessage `json:"fields"`
}

type applyState struct {
	Object any     `json:"object,omitempty"`
	Owners []owner `json:"owners,omitempty"`
	// The conflicting fields.
	Conflicts []string `json:"conflicts,omitempty"`
	Refused   string   `json:"refused,omitempty"`
}

var types = applyconfigurations.NewTypeConverter(scheme.Scheme)

// apply runs the applies and updates of several managers, and returns the state after each. As in the server, the live
// object is a struct, so it has zero values for fields that no manager set.
func apply(input json.RawMessage) (any, error) {
	var asked applyCase
	if err := json.Unmarshal(input, &asked); err != nil {
		return nil, err
	}
	kind := schema.FromAPIVersionAndKind(asked.APIVersion, asked.Kind)
	manager, err := managedfields.NewDefaultFieldManager(types, scheme.Scheme, scheme.Scheme, scheme.Scheme, kind, kind.GroupVersion(), "", nil)
	if err != nil {
		return nil, err
	}
	live, err := typed(asked, map[string]any{})
	if err != nil {
		return nil, err
	}
	states := []applyState{}
	for _, step := range asked.Steps {
		after, err := take(manager, asked, live, step)
		if err != nil {
			states = append(states, refusal(err))
			continue
		}
		live = after
		accessor, err := meta.Accessor(live.DeepCopyObject())
		if err != nil {
			return nil, err
		}
		entries := accessor.GetManagedFields()
		accessor.SetManagedFields(nil)
		states = append(states, applyState{Object: accessor, Owners: owners(entries)})
	}
	return states, nil
}

func take(manager *managedfields.FieldManager, asked applyCase, live runtime.Object, step applyStep) (runtime.Object, error) {
	if !step.Apply {
		object, err := typed(asked, step.Object)
		if err != nil {
			return nil, err
		}
		before, err := meta.Accessor(live)
		if err != nil {
			return nil, err
		}
		after, err := meta.Accessor(object)
		if err != nil {
			return nil, err
		}
		after.SetManagedFields(before.GetManagedFields())
		return manager.Update(live, object, step.Manager)
	}
	merged, err := manager.Apply(live, &unstructured.Unstructured{Object: step.Object}, step.Manager, step.Force)
	if err != nil {
		return nil, err
	}
	return typed(asked, merged)
}

// typed converts any JSON-equivalent value into the kind's struct.
func typed(asked applyCase, from any) (runtime.Object, error) {
	object, err := newObject(asked.APIVersion, asked.Kind)
	if err != nil {
		return nil, err
	}
	object.GetObjectKind().SetGroupVersionKind(schema.FromAPIVersionAndKind(asked.APIVersion, asked.Kind))
	text, err := json.Marshal(from)
	if err != nil {
		return nil, err
	}
	return object, json.Unmarshal(text, object)
}

func refusal(err error) applyState {
	if !apierrors.IsConflict(err) {
		return applyState{Refused: err.Error()}
	}
	conflicts := []string{}
	for _, cause := range err.(*apierrors.StatusError).ErrStatus.Details.Causes {
		conflicts = append(conflicts, cause.Field)
	}
	slices.Sort(conflicts)
	return applyState{Conflicts: slices.Compact(conflicts)}
}

func owners(entries []metav1.ManagedFieldsEntry) []owner {
	result := []owner{}
	for _, entry := range entries {
		result = append(result, owner{Manager: entry.Manager, Operation: string(entry.Operation), Fields: entry.FieldsV1.Raw})
	}
	slices.SortFunc(result, func(a, b owner) int {
		if a.Operation+a.Manager < b.Operation+b.Manager {
			return -1
		}
		return 1
	})
	return result
}
