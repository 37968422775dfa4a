"""The dynamic client and the watch of the Python client, while a master is killed. Words with the test as in go/internal/session."""

import json
import os
import sys
import threading
import time

import urllib3
from kubernetes import client, config, dynamic
from kubernetes.client.exceptions import ApiException
from kubernetes.dynamic.exceptions import ConflictError, DynamicApiError, NotFoundError
from urllib3.exceptions import HTTPError

SETTLE_WITHIN_S = 60
END_AFTER_S = 240
MAP_COUNT = 20
namespace = os.environ["SESSION_NAMESPACE"]
config.load_kube_config(os.environ["KUBECONFIG"])
# Connections that end in the middle are asked again by this program, so that it can count them.
configuration = client.Configuration.get_default_copy()
configuration.retries = urllib3.Retry(0)
api = dynamic.DynamicClient(client.ApiClient(configuration))
maps = api.resources.get(api_version="v1", kind="ConfigMap")
lamps = api.resources.get(api_version="clients.example.com/v1", kind="Lamp")

finish = threading.Event()
last_seen, ever_seen, types_seen = {}, set(), set()
last_written, ever_written = {}, set()
resumed = [0]


def say(value):
    print(json.dumps(value), flush=True)


def watch():
    """Every event in its order: a watch that ends goes on from the version of the last event."""
    listed = maps.get(namespace=namespace)
    version = listed.metadata.resourceVersion
    while not watching_ended.is_set():
        try:
            for event in maps.watch(namespace=namespace, resource_version=version, timeout=5):
                version = note(event)
        except (ApiException, DynamicApiError, HTTPError, OSError):
            time.sleep(0.1)
        resumed[0] += 1


def note(event):
    found = event["object"]
    name, value = found.metadata.name, (found.data or {}).get("round")
    types_seen.add(event["type"])
    if event["type"] == "DELETED":
        last_seen.pop(name, None)
    elif value is not None:
        last_seen[name] = value
        ever_seen.add(f"{name}={value}")
    return found.metadata.resourceVersion


def write(name, turn):
    value = str(turn)
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"round": value}}
    step = turn // MAP_COUNT % 4
    if step == 0:
        maps.create(body=body, namespace=namespace)
    elif step == 1:
        maps.replace(body=body, namespace=namespace)
    elif step == 2:
        maps.patch(body=body, namespace=namespace, name=name, content_type="application/merge-patch+json")
    else:
        maps.delete(name=name, namespace=namespace)
        last_written.pop(name, None)
        return
    last_written[name] = value
    ever_written.add(f"{name}={value}")


def write_last(name):
    """What was not acknowledged may have happened; a last write says how it ends."""
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"round": "last"}}
    deadline = time.monotonic() + SETTLE_WITHIN_S
    while True:
        try:
            try:
                maps.replace(body=body, namespace=namespace)
            except NotFoundError:
                maps.create(body=body, namespace=namespace)
            break
        except (ApiException, DynamicApiError, HTTPError, OSError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)
    last_written[name] = "last"
    ever_written.add(f"{name}=last")


def custom_resource():
    """A custom resource and its status, through the same client; a write is tried until it is answered."""
    body = {"apiVersion": "clients.example.com/v1", "kind": "Lamp", "metadata": {"name": "py"}, "spec": {"colour": "red"}}
    lamps.create(body=body, namespace=namespace)
    patch = {"status": {"shown": "red"}, "spec": {"colour": "ignored"}}
    lamps.status.patch(name="py", namespace=namespace, body=patch, content_type="application/merge-patch+json")
    lamps.server_side_apply(
        body={**body, "spec": {"colour": "green"}}, namespace=namespace, name="py", field_manager="python", force_conflicts=True
    )
    found = lamps.get(name="py", namespace=namespace)
    lamps.delete(name="py", namespace=namespace)
    return [found.spec.colour, found.status.shown]


watching_ended = threading.Event()
watcher = threading.Thread(target=watch, daemon=True)
watcher.start()
threading.Thread(target=lambda: (sys.stdin.readline(), finish.set()), daemon=True).start()
custom = custom_resource()
say({"event": "ready"})

refused = 0
ends = time.monotonic() + END_AFTER_S
turn = 0
while not finish.is_set() and time.monotonic() < ends:
    try:
        write(f"m-{turn % MAP_COUNT}", turn)
    except (ApiException, DynamicApiError, ConflictError, HTTPError, OSError):
        refused += 1
        time.sleep(0.1)
    turn += 1
    time.sleep(0.005)

for index in range(MAP_COUNT):
    write_last(f"m-{index}")
deadline = time.monotonic() + SETTLE_WITHIN_S
while last_seen != last_written and time.monotonic() < deadline:
    time.sleep(0.05)
same = last_seen == last_written
watching_ended.set()
say(
    {
        "event": "result",
        "acknowledged": len(ever_written),
        "refused": refused,
        "same": same,
        "missed": sorted(ever_written - ever_seen),
        "resumed": resumed[0],
        "types": sorted(types_seen),
        "custom": custom,
    }
)
