import com.google.gson.Gson;
import com.google.protobuf.util.JsonFormat;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import trimast.api.apps.v1.Apps.Deployment;
import trimast.api.apps.v1.AppsServiceGrpc;
import trimast.api.core.v1.CoreServiceGrpc;
import trimast.call.v1.Call.ListRequest;
import trimast.call.v1.Call.LogRequest;
import trimast.call.v1.Call.ProcessInput;
import trimast.call.v1.Call.ProcessStart;
import trimast.call.v1.Call.WatchRequest;

/** Applies a Deployment, waits for it, reads its logs and runs a command in its pods. Needs only stock gRPC. */
public class Main {
  public static void main(String[] args) throws Exception {
    var headers = new Metadata();
    headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + args[2]);
    headers.put(Metadata.Key.of("field-manager", Metadata.ASCII_STRING_MARSHALLER), "example");
    var tls = TlsChannelCredentials.newBuilder().trustManager(new File(args[1])).build();
    var retries = new Gson().fromJson(Files.readString(Path.of(args[4])), Map.class);
    var caller = MetadataUtils.newAttachHeadersInterceptor(headers);
    var builder = Grpc.newChannelBuilder(args[0], tls).defaultServiceConfig(retries).intercept(caller);
    // Without pings, a watch on a master that has lost power stays silent. The library's minimum is 10 s.
    var channel = builder.keepAliveTime(10, TimeUnit.SECONDS).keepAliveTimeout(3, TimeUnit.SECONDS).build();
    var deployments = AppsServiceGrpc.newBlockingV2Stub(channel);
    var pods = CoreServiceGrpc.newBlockingV2Stub(channel);

    var wanted = Deployment.newBuilder();
    JsonFormat.parser().merge(Files.readString(Path.of(args[3])), wanted);
    var applied = deployments.applyDeployment(wanted.build());
    var seen = applied.getMetadata().getResourceVersion();
    var from = WatchRequest.newBuilder().setNamespace("default").setLabelSelector("app=" + wanted.getMetadata().getName());
    // An unchanged Deployment is available already, and no event will follow.
    for (var available = applied.getStatus().getAvailableReplicas(); available < wanted.getSpec().getReplicas(); ) {
      try {
        var changes = deployments.watchDeployments(from.setResourceVersion(seen).build());
        while (available < wanted.getSpec().getReplicas()) {
          var change = changes.read();
          seen = change.getObject().getMetadata().getResourceVersion();
          System.out.println(change.getType() + " " + seen);
          available = change.getObject().getStatus().getAvailableReplicas();
        }
      } catch (StatusException error) {
        if (error.getStatus().getCode() != Status.Code.UNAVAILABLE) throw error; // After UNAVAILABLE, the watch resumes at another master.
      }
    }
    // For brevity, only the first message of each stream is read.
    var selected = ListRequest.newBuilder().setNamespace("default").setLabelSelector(from.getLabelSelector());
    for (var pod : pods.listPods(selected.build()).read().getItemsList()) {
      var name = pod.getMetadata().getName();
      var log = pods.readPodLog(LogRequest.newBuilder().setNamespace("default").setName(name).build());
      System.out.print(log.read().getData().toStringUtf8());
      var start = ProcessStart.newBuilder().setNamespace("default").setName(name);
      var command = pods.execInPod();
      command.write(ProcessInput.newBuilder().setStart(start.addCommand("echo").addCommand("run in " + name)).build());
      System.out.print(command.read().getStdout().toStringUtf8());
    }
  }
}
