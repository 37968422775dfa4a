"""Applies a Deployment, waits for it, reads its logs and runs a command in its pods. Needs only stock gRPC."""
import sys

import grpc
from google.protobuf.json_format import Parse
from trimast.api.apps.v1.apps_pb2 import Deployment
from trimast.api.apps.v1.apps_pb2_grpc import AppsServiceStub
from trimast.api.core.v1.core_pb2_grpc import CoreServiceStub
from trimast.call.v1.call_pb2 import ChangeType, ListRequest, LogRequest, ProcessInput, WatchRequest

address, ca, token, manifest, retries = sys.argv[1:]
caller = grpc.access_token_call_credentials(token)
tls = grpc.composite_channel_credentials(grpc.ssl_channel_credentials(open(ca, "rb").read()), caller)
# Without pings, a watch on a master that has lost power stays silent.
pings = {"keepalive_time_ms": 3000, "keepalive_timeout_ms": 3000, "http2.ping_timeout_ms": 3000}
options = {**pings, "http2.max_pings_without_data": 0, "service_config": open(retries).read()}
channel = grpc.secure_channel(address, tls, [("grpc." + name, value) for name, value in options.items()])
deployments, pods = AppsServiceStub(channel), CoreServiceStub(channel)

wanted = Parse(open(manifest).read(), Deployment())
selection = {"namespace": "default", "label_selector": "app=" + wanted.metadata.name}
applied = deployments.ApplyDeployment(wanted, metadata=[("field-manager", "example")])
# An unchanged Deployment is available already, and no event will follow.
seen, available = applied.metadata.resource_version, applied.status.available_replicas
while available < wanted.spec.replicas:
    try:
        for change in deployments.WatchDeployments(WatchRequest(**selection, resource_version=seen)):
            seen = change.object.metadata.resource_version
            print(ChangeType.Name(change.type), seen, flush=True)
            available = change.object.status.available_replicas
            if available == wanted.spec.replicas:
                break
    except grpc.RpcError as error:
        if error.code() != grpc.StatusCode.UNAVAILABLE:
            raise  # After UNAVAILABLE, the watch resumes at another master.
for page in pods.ListPods(ListRequest(**selection)):
    for pod in page.items:
        name = {"namespace": "default", "name": pod.metadata.name}
        for chunk in pods.ReadPodLog(LogRequest(**name)):
            print(chunk.data.decode(), end="")
        start = {**name, "command": ["echo", "run in", pod.metadata.name]}
        for output in pods.ExecInPod(iter([ProcessInput(start=start)])):
            print(output.stdout.decode(), end="")
