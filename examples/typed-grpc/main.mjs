// Applies a Deployment, waits for it, reads its logs and runs a command in its pods. Needs only stock gRPC.
import { readFileSync } from 'node:fs';
import { credentials, loadPackageDefinition, Metadata, status } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const [address, ca, token, manifest, retries] = process.argv.slice(2);
const protos = ['apps/v1/apps.proto', 'core/v1/core.proto'].map((file) => `trimast/api/${file}`);
const { apps, core } = loadPackageDefinition(loadSync(protos, { includeDirs: ['proto'], enums: String })).trimast.api;
const headers = Metadata.fromHttp2Headers({ authorization: `Bearer ${token}`, 'field-manager': 'example' });
const caller = credentials.createFromMetadataGenerator((_, done) => done(null, headers));
const tls = credentials.combineChannelCredentials(credentials.createSsl(readFileSync(ca)), caller);
// Node.js rejects an IP address as a TLS server name. Every master's certificate includes the name `kubernetes`.
const name = { 'grpc.ssl_target_name_override': 'kubernetes', 'grpc.default_authority': 'kubernetes' };
// Without keepalive pings, a watch on a master that has lost power would hang instead of failing.
const pings = { 'grpc.keepalive_time_ms': 3000, 'grpc.keepalive_timeout_ms': 3000 };
const options = { ...name, ...pings, 'grpc.service_config': readFileSync(retries, 'utf8') };
const deployments = new apps.v1.AppsService(address, tls, options);
const pods = new core.v1.CoreService(address, tls, options);

const deployment = JSON.parse(readFileSync(manifest, 'utf8'));
const made = await new Promise((resolve, reject) =>
  deployments.ApplyDeployment(deployment, (error, answer) => (error ? reject(error) : resolve(answer))),
);
const selection = { namespace: 'default', labelSelector: `app=${deployment.metadata.name}` };
let { resourceVersion } = made.metadata;
// Watches until all replicas are available. The loop is skipped if they already are, because an unchanged Deployment
// produces no event.
for (let available = made.status?.availableReplicas; available !== deployment.spec.replicas; ) {
  try {
    for await (const { type, object } of deployments.WatchDeployments({ ...selection, resourceVersion })) {
      ({ resourceVersion } = object.metadata);
      console.log(type, resourceVersion);
      available = object.status?.availableReplicas;
      if (available === deployment.spec.replicas) break;
    }
  } catch (error) {
    if (error.code !== status.UNAVAILABLE) throw error; // After UNAVAILABLE, the watch resumes at another master.
  }
}
for await (const { items } of pods.ListPods(selection))
  for (const { metadata } of items) {
    for await (const { data } of pods.ReadPodLog(metadata)) process.stdout.write(data);
    const command = pods.ExecInPod();
    command.end({ start: { ...metadata, command: ['echo', 'run in', metadata.name] } });
    for await (const { stdout } of command) if (stdout) process.stdout.write(stdout);
  }
process.exit();
