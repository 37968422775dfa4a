// Applies a Deployment, waits for it, reads its logs and runs a command in its pods. Needs only stock gRPC.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	apps "example/gen/trimast/api/apps/v1"
	core "example/gen/trimast/api/core/v1"
	call "example/gen/trimast/call/v1"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
)

func main() {
	tls := grpc.WithTransportCredentials(must(credentials.NewClientTLSFromFile(os.Args[2], "")))
	retries := grpc.WithDefaultServiceConfig(string(must(os.ReadFile(os.Args[5]))))
	// Without pings, a watch on a master that has lost power stays silent. The library's minimum is 10 s.
	pings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second})
	channel := must(grpc.NewClient(os.Args[1], tls, retries, pings))
	deployments, pods := apps.NewAppsServiceClient(channel), core.NewCoreServiceClient(channel)
	headers := metadata.Pairs("authorization", "Bearer "+os.Args[3], "field-manager", "example")
	ctx := metadata.NewOutgoingContext(context.Background(), headers)

	wanted := &apps.Deployment{}
	must(wanted, protojson.Unmarshal(must(os.ReadFile(os.Args[4])), wanted))
	applied := must(deployments.ApplyDeployment(ctx, wanted))
	namespace, seen := applied.Metadata.Namespace, applied.Metadata.ResourceVersion
	selector := "app=" + wanted.Metadata.Name
	// An unchanged Deployment is available already, and no event will follow.
	for available := applied.GetStatus().GetAvailableReplicas(); available < *wanted.Spec.Replicas; {
		from := &call.WatchRequest{Namespace: namespace, LabelSelector: selector, ResourceVersion: seen}
		changes := must(deployments.WatchDeployments(ctx, from))
		for available < *wanted.Spec.Replicas {
			change, err := changes.Recv()
			if status.Code(err) == codes.Unavailable {
				break // After UNAVAILABLE, the watch resumes at another master.
			}
			seen = must(change, err).Object.Metadata.ResourceVersion
			fmt.Println(change.Type, seen)
			available = change.Object.GetStatus().GetAvailableReplicas()
		}
	}
	// For brevity, only the first message of each stream is read.
	pages := must(pods.ListPods(ctx, &call.ListRequest{Namespace: namespace, LabelSelector: selector}))
	for _, pod := range must(pages.Recv()).Items {
		name := pod.Metadata.Name
		lines := must(pods.ReadPodLog(ctx, &call.LogRequest{Namespace: namespace, Name: name}))
		fmt.Print(string(must(lines.Recv()).Data))
		start := &call.ProcessStart{Namespace: namespace, Name: name, Command: []string{"echo", "run in", name}}
		command := must(pods.ExecInPod(ctx))
		must(command, command.Send(&call.ProcessInput{Input: &call.ProcessInput_Start{Start: start}}))
		fmt.Print(string(must(command.Recv()).GetStdout()))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
