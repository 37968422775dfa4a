// Package session is what the programs have in common: the words that they exchange with the test that starts them.
package session

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// EndAfter bounds a program whose test is gone.
const EndAfter = 4 * time.Minute

// SettleWithin is how long a watch may take to tell what has been written.
const SettleWithin = 60 * time.Second

// Config reads the file that KUBECONFIG names, and lifts the client's own limit of requests.
func Config() *rest.Config {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	Must(err)
	config.QPS, config.Burst = 200, 400
	config.Timeout = 0
	return config
}

// Namespace is the one that the test has made for this program.
func Namespace() string { return os.Getenv("SESSION_NAMESPACE") }

// Must ends the program for an error that it has no answer to.
func Must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "failed:", err)
		os.Exit(1)
	}
}

// Say prints one JSON object as a line.
func Say(value any) {
	line, err := json.Marshal(value)
	Must(err)
	fmt.Println(string(line))
}

// Ready tells the test that it may kill masters now. The returned context ends when the test says "finish".
func Ready() context.Context {
	ctx, end := context.WithTimeout(context.Background(), EndAfter)
	go func() {
		lines := bufio.NewScanner(os.Stdin)
		for lines.Scan() {
			if strings.TrimSpace(lines.Text()) == "finish" {
				break
			}
		}
		end()
	}()
	Say(map[string]string{"event": "ready"})
	return ctx
}

// Until asks again and again, and says false when it was never so.
func Until(within time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(within); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
