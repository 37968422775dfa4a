# Services and what belongs to them.
apiVersion: v1
kind: Service
metadata: { name: web }
spec:
  type: LoadBalancer
  allocateLoadBalancerNodePorts: true
  externalTrafficPolicy: Local
  internalTrafficPolicy: Local
  ipFamilyPolicy: SingleStack
  loadBalancerClass: example.com/none
  loadBalancerSourceRanges: [10.0.0.0/8]
  publishNotReadyAddresses: true
  selector: { app: web }
  sessionAffinity: ClientIP
  sessionAffinityConfig: { clientIP: { timeoutSeconds: 100 } }
  trafficDistribution: PreferClose
  ports:
    - { name: http, port: 80, targetPort: http, appProtocol: kubernetes.io/h2c }
    - { name: dns, port: 53, protocol: UDP, targetPort: 5353 }
---
apiVersion: v1
kind: Service
metadata: { name: headless }
spec: { clusterIP: None, ports: [{ port: 5432 }], selector: { app: db } }
---
apiVersion: v1
kind: Service
metadata: { name: outside }
spec: { type: ExternalName, externalName: db.example.com }
---
apiVersion: v1
kind: Endpoints
metadata: { name: by-hand }
subsets:
  - addresses: [{ ip: 10.7.0.2, hostname: two }, { ip: 10.7.0.1, nodeName: machine }]
    notReadyAddresses: [{ ip: 10.7.0.3 }]
    ports: [{ name: http, port: 80 }, { name: dns, port: 53, protocol: UDP }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: web-1, labels: { kubernetes.io/service-name: web } }
addressType: IPv4
endpoints:
  - addresses: [10.7.0.1]
    conditions: { ready: true, serving: true, terminating: false }
    hints: { forZones: [{ name: a }] }
    hostname: one
    nodeName: machine
    targetRef: { kind: Pod, name: full, namespace: every-kind }
    zone: a
ports: [{ name: http, port: 8080, appProtocol: http }]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: web }
spec:
  ingressClassName: every-kind
  defaultBackend: { resource: { apiGroup: example.com, kind: Bucket, name: pages } }
  tls: [{ hosts: [www.example.com], secretName: www }]
  rules:
    - host: "*.example.com"
      http:
        paths:
          - { path: /, pathType: Prefix, backend: { service: { name: web, port: { name: http } } } }
          - { path: /x, pathType: Exact, backend: { service: { name: web, port: { number: 80 } } } }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: every-kind }
spec:
  controller: example.com/ingress
  parameters: { apiGroup: example.com, kind: Settings, name: web, scope: Namespace, namespace: every-kind }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: web }
spec:
  podSelector: { matchLabels: { app: web } }
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - { podSelector: {}, namespaceSelector: { matchLabels: { team: "007" } } }
        - { ipBlock: { cidr: 10.0.0.0/8, except: [10.1.0.0/16] } }
      ports: [{ port: http }, { port: 8000, endPort: 8100, protocol: UDP }]
  egress: [{}]
---
apiVersion: networking.k8s.io/v1
kind: IPAddress
metadata: { name: 10.99.9.9 }
spec: { parentRef: { resource: things, group: example.com, name: one, namespace: every-kind } }
---
apiVersion: networking.k8s.io/v1
kind: ServiceCIDR
metadata: { name: every-kind }
spec: { cidrs: [10.99.0.0/24] }
