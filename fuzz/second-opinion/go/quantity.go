package main

import (
	"encoding/json"
	"strconv"

	"k8s.io/apimachinery/pkg/api/resource"
)

// quantity parses two quantities, and formats, compares, adds and subtracts them.
func quantity(input json.RawMessage) (any, error) {
	var texts [2]string
	if err := json.Unmarshal(input, &texts); err != nil {
		return nil, err
	}
	a, err := resource.ParseQuantity(texts[0])
	if err != nil {
		return nil, err
	}
	b, err := resource.ParseQuantity(texts[1])
	if err != nil {
		return nil, err
	}
	sum, difference := a.DeepCopy(), a.DeepCopy()
	sum.Add(b)
	difference.Sub(b)
	return map[string]any{
		"canonical": a.String(), "value": strconv.FormatInt(a.Value(), 10), "milli": strconv.FormatInt(a.MilliValue(), 10),
		"compare": a.Cmp(b), "sum": sum.String(), "difference": difference.String(),
	}, nil
}
