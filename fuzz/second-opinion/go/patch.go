package main

import (
	"encoding/json"
	"fmt"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes/scheme"
)

type patchCase struct {
	Type       string          `json:"type"`
	APIVersion string          `json:"apiVersion"`
	Kind       string          `json:"kind"`
	Object     json.RawMessage `json:"object"`
	Patch      json.RawMessage `json:"patch"`
}

// patch applies a patch of one of the three types to an object.
func patch(input json.RawMessage) (any, error) {
	var asked patchCase
	if err := json.Unmarshal(input, &asked); err != nil {
		return nil, err
	}
	typed, err := newObject(asked.APIVersion, asked.Kind)
	if err != nil {
		return nil, err
	}
	var patched []byte
	switch asked.Type {
	case "json":
		var operations jsonpatch.Patch
		if operations, err = jsonpatch.DecodePatch(asked.Patch); err == nil {
			patched, err = operations.Apply(asked.Object)
		}
	case "merge":
		patched, err = jsonpatch.MergePatch(asked.Object, asked.Patch)
	case "strategic":
		patched, err = strategicpatch.StrategicMergePatch(asked.Object, asked.Patch, typed)
	default:
		err = fmt.Errorf("no patch type %q", asked.Type)
	}
	if err != nil {
		return nil, err
	}
	// Decode into the kind's struct, as the server does, which drops any leftover directives.
	return typed, json.Unmarshal(patched, typed)
}

func newObject(apiVersion, kind string) (runtime.Object, error) {
	return scheme.Scheme.New(schema.FromAPIVersionAndKind(apiVersion, kind))
}
