# What extends the API: definitions, webhooks, policies, flows, certificates.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: things.every-kind.example.com }
spec:
  group: every-kind.example.com
  names: { kind: Thing, plural: things, shortNames: [th], categories: [all] }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      additionalPrinterColumns: [{ name: Size, type: integer, jsonPath: .spec.size, priority: 1 }]
      selectableFields: [{ jsonPath: .spec.color }]
      subresources: { status: {}, scale: { specReplicasPath: .spec.size, statusReplicasPath: .status.size } }
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              x-kubernetes-validations: [{ rule: "self.size < 100", messageExpression: "'too ' + 'large'" }]
              properties:
                size: { type: integer, minimum: 0, default: 3, format: int32 }
                color: { type: string, enum: ["on", "off", red], default: "off" }
                ratio: { type: number, default: 1.5 }
                port: { x-kubernetes-int-or-string: true }
                parts:
                  {
                    type: array,
                    x-kubernetes-list-type: map,
                    x-kubernetes-list-map-keys: [name],
                    items:
                      {
                        type: object,
                        required: [name],
                        properties: { name: { type: string }, none: { type: string, nullable: true } },
                      },
                  }
                free: { type: object, x-kubernetes-preserve-unknown-fields: true }
            status:
              type: object
              properties: { size: { type: integer } }
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1.elsewhere.example.com }
spec:
  group: elsewhere.example.com
  version: v1
  groupPriorityMinimum: 100
  versionPriority: 10
  insecureSkipTLSVerify: true
  service: { name: web, namespace: every-kind, port: 443 }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: every-kind }
webhooks:
  - name: check.example.com
    admissionReviewVersions: [v1]
    clientConfig: { service: { name: web, namespace: every-kind, path: /check } }
    failurePolicy: Ignore
    matchConditions: [{ name: some, expression: "request.name != 'x'" }]
    matchPolicy: Exact
    namespaceSelector: { matchLabels: { none: such } }
    rules:
      [
        {
          apiGroups: [nowhere.example.com],
          apiVersions: [v1],
          operations: [CREATE, UPDATE],
          resources: [nothings],
          scope: Namespaced,
        },
      ]
    sideEffects: None
    timeoutSeconds: 3
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: { name: every-kind }
webhooks:
  - name: change.example.com
    admissionReviewVersions: [v1, v1beta1]
    clientConfig: { url: "https://hooks.example.com/change" }
    objectSelector: { matchExpressions: [{ key: change, operator: Exists }] }
    reinvocationPolicy: IfNeeded
    rules: [{ apiGroups: [nowhere.example.com], apiVersions: ["*"], operations: ["*"], resources: [nothings/*] }]
    sideEffects: NoneOnDryRun
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: every-kind }
spec:
  failurePolicy: Ignore
  paramKind: { apiVersion: v1, kind: ConfigMap }
  matchConstraints:
    resourceRules: [{ apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments] }]
  variables: [{ name: replicas, expression: object.spec.replicas }]
  validations: [{ expression: variables.replicas < 100, messageExpression: "'at most ' + string(99)", reason: Invalid }]
  auditAnnotations: [{ key: replicas, valueExpression: string(variables.replicas) }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: every-kind }
spec:
  policyName: every-kind
  paramRef: { name: texts, namespace: every-kind, parameterNotFoundAction: Allow }
  matchResources: { namespaceSelector: { matchLabels: { none: such } } }
  validationActions: [Warn, Audit]
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: { name: every-kind }
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: 5
    lendablePercent: 50
    limitResponse: { type: Queue, queuing: { handSize: 4, queueLengthLimit: 20, queues: 16 } }
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: { name: every-kind }
spec:
  distinguisherMethod: { type: ByUser }
  matchingPrecedence: 900
  priorityLevelConfiguration: { name: every-kind }
  rules:
    - subjects:
        [
          { kind: ServiceAccount, serviceAccount: { name: robot, namespace: every-kind } },
          { kind: User, user: { name: "1" } },
        ]
      resourceRules: [{ apiGroups: [""], resources: [pods], verbs: [list], namespaces: ["*"], clusterScope: true }]
      nonResourceRules: [{ nonResourceURLs: [/healthz], verbs: [get] }]
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: { name: every-kind }
spec:
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIdU1JR1VBZ0VBTURJeEhUQWJCZ05WQkFvTUZITjVjM1JsYlRwaGRYUm9aVzUwYVdOaGRHVmtNUkV3RHdZRApWUVFEREFoemIyMWxZbTlrZVRCWk1CTUdCeXFHU000OUFnRUdDQ3FHU000OUF3RUhBMElBQk9Fd2U5bG4wNlNwCmF1L2NDdGgxL3FVYnJVazlWRXl2ZWlBN2RRMjc1REZBdnprRmg2dHg0TGZ0V1poUW5mQW5rRk50RHZsaXhraFAKRzNkSHdya0pyRmVnQURBS0JnZ3Foa2pPUFFRREFnTkpBREJHQWlFQTZhSi9UK2lNZ09rcDFqTHVURlUzNzNNSQo2K2k4c1pnSE1xeGo2Tm85M01JQ0lRQ1RaWldKU0NSb0s3VFVUSkd2bnFzTGNJb3U3MmxCOVJJcWQzbHBRWWtaCk9RPT0KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==
  signerName: example.com/any
  expirationSeconds: 86400
  usages: [digital signature, client auth]
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: { name: every-kind }
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{ apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [replicasets] }]
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration: { expression: 'Object{metadata: Object.metadata{labels: {"a": "b"}}}' }
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: { name: every-kind }
spec: { policyName: every-kind, matchResources: { namespaceSelector: { matchLabels: { none: such } } } }
---
# Kinds that Trimast brings.
apiVersion: logs.trimast.io/v1
kind: LogPipeline
metadata: { name: every-kind }
spec:
  pods: { selector: { matchLabels: { app: web } }, containers: [main] }
  parse: { format: json }
  rules: [{ drop: password }, { mask: { pattern: '\d{16}' } }]
  output: { type: forward, servers: ["127.0.0.1:24224"] }
---
apiVersion: registry.trimast.io/v1
kind: Image
metadata: { name: every-kind }
spec:
  repository: web
  digest: sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a
  mediaType: application/vnd.oci.image.manifest.v1+json
  sizeBytes: 2
  manifest: H4sIAAAAAAACA6uuBQBDv6ajAgAAAA==
---
apiVersion: registry.trimast.io/v1
kind: ImageTag
metadata: { name: every-kind }
spec:
  repository: web
  tag: "1.0"
  digest: sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a
---
apiVersion: registry.trimast.io/v1
kind: ImageBlob
metadata: { name: every-kind }
spec:
  digest: sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a
  sizeBytes: 2
  nodes: [worker-1]
---
apiVersion: backup.trimast.io/v1
kind: VolumeBackupPolicy
metadata: { name: default }
spec: { to: /mnt/backups, schedule: 6h, keep: { last: 7, weekly: 4 } }
---
apiVersion: backup.trimast.io/v1
kind: VolumeBackup
metadata: { name: every-kind }
spec: { requestedAt: "2026-01-02T03:04:05Z" }
---
apiVersion: backup.trimast.io/v1
kind: VolumeTransfer
metadata: { name: every-kind }
spec: { namespace: every-kind, claim: data, node: worker-1, restore: { snapshot: 4f1c09ab, bytes: 1073741824 } }
---
apiVersion: storagemigration.k8s.io/v1
kind: StorageVersionMigration
metadata: { name: every-kind }
spec: { resource: { group: apps, resource: deployments } }
---
apiVersion: resource.k8s.io/v1
kind: DeviceTaintRule
metadata: { name: every-kind }
spec:
  deviceSelector: { driver: gpu.example.com, pool: a }
  taint: { key: example.com/broken, value: fan, effect: NoSchedule }
