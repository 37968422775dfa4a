/** A site behind the ingress that shows whether requests are retried. */
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Cluster } from './cluster.ts';

/** A site with two pods. The pod `down` refuses connections, like a pod that has crashed. */
const fragileSite = `---
apiVersion: v1
kind: Pod
metadata: {name: up, labels: {site: fragile, state: up}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: web
      image: trimast.local/busybox:latest
      imagePullPolicy: IfNotPresent
      command:
        - sh
        - -c
        - |
          mkdir -p /tmp/www/cgi-bin; cd /tmp/www/cgi-bin
          printf '%s\\n' '#!/bin/sh' 'echo; head -c "\${CONTENT_LENGTH:-0}" | wc -c' >count
          printf '%s\\n' '#!/bin/sh' 'echo call >>/tmp/calls; printf "Status: 500 Failed\\r\\n\\r\\n"' >fail
          chmod +x *; exec httpd -f -p 8080 -h /tmp/www
---
apiVersion: v1
kind: Pod
metadata: {name: down, labels: {site: fragile, state: down}}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: web, image: 'trimast.local/busybox:latest', imagePullPolicy: IfNotPresent, command: [sleep, 1d]}]
---
{apiVersion: v1, kind: Service, metadata: {name: both}, spec: {selector: {site: fragile}, ports: [{port: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: up}, spec: {selector: {state: up}, ports: [{port: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: down}, spec: {selector: {state: down}, ports: [{port: 8080}]}}
---
{apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {name: limit}, spec: {buffering: {maxRequestBodyBytes: 1000000}}}
---
apiVersion: traefik.io/v1alpha1
kind: Middleware
metadata: {name: pages}
spec: {errors: {status: ['500'], query: /, service: {name: down, port: 8080}}}
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: {name: fragile}
spec:
  routes:
    - {match: 'Host(\`upload.test\`)', middlewares: [{name: limit}], services: [{name: both, port: 8080}]}
    - {match: 'Host(\`retry.test\`)', middlewares: [{name: limit}, {name: retry@file}], services: [{name: both, port: 8080}]}
    - {match: 'Host(\`pages.test\`)', middlewares: [{name: pages}], services: [{name: up, port: 8080}]}
`;

/** `post` returns the status and body of one request, and `uploads` the distinct results of several. */
export async function startFragileSite(cluster: Cluster) {
  await cluster.kubectl('apply -f -', fragileSite);
  await cluster.kubectl('wait --for=condition=Ready pod/up pod/down --timeout=180s');
  const host = await cluster.kubectl(
    '-n trimast-ingress get service traefik -o jsonpath={.status.loadBalancer.ingress[0].ip}',
  );
  const post = (name: string, script: string, bytes: number) =>
    new Promise<string>((resolve, reject) => {
      const options = { host, method: 'POST', path: `/cgi-bin/${script}`, headers: { host: name }, agent: false };
      request(options, async (response) => resolve(`${response.statusCode} ${(await text(response)).trim()}`))
        .on('error', reject)
        .end(Buffer.alloc(bytes));
    });
  const uploads = async (name: string) => {
    const answers = new Set<string>();
    for (let count = 0; count < 6; count++) answers.add(await post(name, 'count', 20_000));
    return [...answers].sort();
  };
  return { post, uploads };
}
