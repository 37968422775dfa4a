// Evaluates cases with the official Kubernetes Go libraries. It reads one JSON line per case and writes one JSON line
// per result. Each topic has its own file. An error is also a result: {"error": "…"}.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
)

// A topic evaluates one case. Its result is written as JSON.
type topic func(input json.RawMessage) (any, error)

var topics = map[string]topic{
	"quantity":       quantity,
	"label-selector": labelSelector,
	"field-selector": fieldSelector,
	"patch":          patch,
	"protobuf":       protobuf,
	"apply":          apply,
}

type request struct {
	Topic string          `json:"topic"`
	Input json.RawMessage `json:"input"`
}

const maxLineBytes = 16 << 20

func main() {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(make([]byte, 64<<10), maxLineBytes)
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	for lines.Scan() {
		if err := encoder.Encode(answer(lines.Bytes())); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	if err := lines.Err(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func answer(line []byte) (result any) {
	defer func() {
		if panicked := recover(); panicked != nil {
			result = map[string]any{"panic": fmt.Sprint(panicked)}
		}
	}()
	var asked request
	if err := json.Unmarshal(line, &asked); err != nil {
		return map[string]any{"error": err.Error()}
	}
	value, err := topics[asked.Topic](asked.Input)
	if err != nil {
		return map[string]any{"error": err.Error()}
	}
	return map[string]any{"value": value}
}
