package main

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
)

type selection struct {
	Selector string              `json:"selector"`
	Sets     []map[string]string `json:"sets"`
}

// labelSelector reports which label sets a selector matches.
func labelSelector(input json.RawMessage) (any, error) {
	var asked selection
	if err := json.Unmarshal(input, &asked); err != nil {
		return nil, err
	}
	selector, err := labels.Parse(asked.Selector)
	if err != nil {
		return nil, err
	}
	matches := []bool{}
	for _, set := range asked.Sets {
		matches = append(matches, selector.Matches(labels.Set(set)))
	}
	return matches, nil
}

// fieldSelector reports which field sets a selector matches.
func fieldSelector(input json.RawMessage) (any, error) {
	var asked selection
	if err := json.Unmarshal(input, &asked); err != nil {
		return nil, err
	}
	selector, err := fields.ParseSelector(asked.Selector)
	if err != nil {
		return nil, err
	}
	matches := []bool{}
	for _, set := range asked.Sets {
		matches = append(matches, selector.Matches(fields.Set(set)))
	}
	return matches, nil
}
