replicas: 1
greeting: hello
# Pod or Job.
hookKind: Pod
image: trimast.local/busybox
