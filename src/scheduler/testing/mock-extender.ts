/** An extender for tests. It serves HTTP on localhost and records its requests. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';

// biome-ignore lint/suspicious/noExplicitAny: tests look into messages freely
type Message = any;

export interface Asked {
  readonly verb: string;
  readonly body: Message;
}

export class MockExtender {
  readonly asked: Asked[] = [];
  /** The handler for each verb. A missing or throwing handler yields status 500. */
  readonly answers: Record<string, (body: Message) => unknown>;
  readonly #server: Server;

  constructor(answers: MockExtender['answers']) {
    this.answers = answers;
    this.#server = createServer(async (request, response) => {
      const chunks: Buffer[] = [];
      for await (const chunk of request) chunks.push(chunk);
      const verb = request.url!.split('/').at(-1)!;
      const body = JSON.parse(Buffer.concat(chunks).toString());
      this.asked.push({ verb, body });
      try {
        const answer = JSON.stringify(await this.answers[verb]!(body));
        response.writeHead(200, { 'content-type': 'application/json' }).end(answer);
      } catch {
        response.writeHead(500).end();
      }
    });
  }

  async start(): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return this;
  }

  get urlPrefix(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/scheduler`;
  }

  /** Returns the request bodies received for this verb. */
  of(verb: string): Message[] {
    return this.asked.filter((one) => one.verb === verb).map(({ body }) => body);
  }

  stop(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }
}
