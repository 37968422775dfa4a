/**
 * If the agent is killed during a container start, containerd can be left with a running task for a container that CRI
 * considers exited. CRI can neither stop nor remove that container until containerd restarts, so the task is killed
 * through containerd's native API.
 */
import { constants } from 'node:os';
import * as grpc from '@grpc/grpc-js';
import { Tasks } from '../../../gen/containerd/services/tasks/v1/tasks_pb.ts';
import { containerdClient, grpcCode } from '../containerd-client.ts';

/**
 * Returns the ID of the container whose running task made a removal fail, or undefined for other errors. The ID is
 * taken from the error text, because removing a sandbox removes all its containers.
 */
export function strayTaskOf(error: unknown): string | undefined {
  return error instanceof Error ? /cannot delete running task ([0-9a-f]+)/.exec(error.message)?.[1] : undefined;
}

/**
 * Kills the container's task, waits for its exit and deletes it. @throws Error from gRPC; NOT_FOUND if there is no such
 * task
 */
export async function endTask(socket: string, containerId: string, deadline: number): Promise<void> {
  const tasks = containerdClient(Tasks, socket);
  try {
    const kill = { containerId, signal: constants.signals.SIGKILL, all: true };
    await tasks.unary(Tasks.method.kill, kill, { deadline }).catch((error: unknown) => {
      // The process may have exited already.
      if (grpcCode(error) !== grpc.status.NOT_FOUND) throw error;
    });
    await tasks.unary(Tasks.method.wait, { containerId }, { deadline });
    await tasks.unary(Tasks.method.delete, { containerId }, { deadline });
  } finally {
    tasks.close();
  }
}
