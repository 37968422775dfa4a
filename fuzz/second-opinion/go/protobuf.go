package main

import (
	"bytes"
	"encoding/json"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	codec "k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/kubernetes/scheme"
)

type protobufCase struct {
	Object json.RawMessage `json:"object"`
	// The object as Trimast encoded it.
	Bytes []byte `json:"bytes"`
}

// protobuf encodes an object and decodes Trimast's encoding of it. Both are returned as JSON, and must be equal.
func protobuf(input json.RawMessage) (any, error) {
	var asked protobufCase
	if err := json.Unmarshal(input, &asked); err != nil {
		return nil, err
	}
	object, _, err := scheme.Codecs.UniversalDeserializer().Decode(asked.Object, nil, nil)
	if err != nil {
		return nil, err
	}
	serializer := codec.NewSerializer(scheme.Scheme, scheme.Scheme)
	var encoded bytes.Buffer
	if err := serializer.Encode(object, &encoded); err != nil {
		return nil, err
	}
	own, err := asJSON(serializer, encoded.Bytes())
	if err != nil {
		return nil, err
	}
	others, err := asJSON(serializer, asked.Bytes)
	if err != nil {
		return nil, err
	}
	return map[string]any{"bytes": encoded.Bytes(), "same": bytes.Equal(own, others), "json": json.RawMessage(own), "read": json.RawMessage(others)}, nil
}

func asJSON(decoder runtime.Decoder, encoded []byte) ([]byte, error) {
	object, _, err := decoder.Decode(encoded, &schema.GroupVersionKind{}, nil)
	if err != nil {
		return nil, err
	}
	return json.Marshal(object)
}
