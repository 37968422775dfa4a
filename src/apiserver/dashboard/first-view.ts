/**
 * Pre-renders the dashboard's first view and embeds its data, so that a browser shows the cluster after one request.
 *
 * The view is rendered only for a top-level navigation, as that browser's user. The master runs the page's initial
 * requests with the caller's cookies and certificate, through normal authentication, authorization and audit. Other
 * origins cannot read the result: they cannot frame or fetch the page, and a navigation from them gets no pre-rendered
 * view.
 *
 * The page's own components (`web/first-view`) render the view, in a VM context without this process's globals.
 */
import type { Http2ServerRequest } from 'node:http2';
import { createContext, Script } from 'node:vm';
import type { Logger } from '../../lib/logger.ts';
import { RestAnswer, RestRequest } from '../grpc/rest-exchange.ts';
import type { HttpRequest, HttpResponse } from '../streaming-types.ts';

/** If the data takes longer, for example because a master is unresponsive, the page is sent without the view. */
const maxWaitMs = 250;

/** Serves a request through the REST API. */
export type Serve = (request: HttpRequest, response: HttpResponse) => Promise<void>;

interface Question {
  readonly key: string;
  readonly path: string;
  readonly accept?: string;
  readonly body?: object;
}

/** The response bodies by question key. A value is undefined if the API responded with an error. */
type Answers = Record<string, unknown>;

/** The exports of `web/first-view/draw.tsx`. */
interface Drawing {
  nextQuestions(address: string, answers: Answers): readonly Question[] | undefined;
  draw(address: string, answers: Answers): FirstView;
}

export interface FirstView {
  readonly markup: string;
  /** The responses that the page uses as its initial data. */
  readonly answers: Answers;
}

/**
 * Whether the request is a navigation by the user or from the dashboard itself. Pages of other origins cannot forge
 * these headers.
 */
export function isOpened({ method, headers }: HttpRequest): boolean {
  const { 'sec-fetch-site': site, 'sec-fetch-mode': mode, 'sec-fetch-dest': destination } = headers;
  const isOwn = site === 'none' || site === 'same-origin';
  return method === 'GET' && isOwn && mode === 'navigate' && destination === 'document';
}

export class FirstViews {
  readonly #code: string;
  readonly #logger: Pick<Logger, 'error'> | undefined;
  /** Loaded on first use. */
  #drawing: Drawing | undefined;

  constructor(code: string, logger?: Pick<Logger, 'error'>) {
    this.#code = code;
    this.#logger = logger;
  }

  /** Returns undefined if there is no view, for example because the user is not signed in. */
  async make(request: HttpRequest, address: string, serve: Serve): Promise<FirstView | undefined> {
    const inTime = Promise.withResolvers<undefined>();
    const timer = setTimeout(inTime.resolve, maxWaitMs, undefined);
    try {
      const answers = await Promise.race([this.#ask(request, address, serve), inTime.promise]);
      return answers && this.#load().draw(address, answers);
    } catch (error) {
      // The failure is only logged, because the page can still render itself in the browser.
      this.#logger?.error({ err: error }, "could not pre-render the dashboard's first view");
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Fetches the view's data. Returns undefined if there is no view for this user. */
  async #ask(request: HttpRequest, address: string, serve: Serve): Promise<Answers | undefined> {
    const answers: Answers = {};
    for (;;) {
      const questions = this.#load().nextQuestions(address, answers);
      if (!questions) return undefined;
      if (questions.length === 0) return answers;
      const ask = async (question: Question) => {
        answers[question.key] = await answerTo(question, request, serve);
      };
      await Promise.all(questions.map(ask));
    }
  }

  #load(): Drawing {
    if (!this.#drawing) {
      const context = createContext({
        ...{ URL, URLSearchParams },
        matchMedia: () => ({ matches: false, addEventListener: () => undefined }),
        setInterval: () => 0,
      });
      this.#drawing = new Script(`${this.#code};firstView`, { filename: 'first-view.js' }).runInContext(context);
    }
    return this.#drawing!;
  }
}

/** Returns the parsed response body, or undefined if the API responded with an error. */
async function answerTo(
  { path, accept = 'application/json', body }: Question,
  request: HttpRequest,
  serve: Serve,
): Promise<unknown> {
  const chunks: Buffer[] = [];
  const answer = new RestAnswer({ chunk: (bytes) => void chunks.push(bytes) });
  const closed = new Promise((resolve) => answer.once('close', resolve).once('error', resolve));
  const asked = new RestRequest(request as Http2ServerRequest, {
    method: body ? 'POST' : 'GET',
    url: path,
    accept,
    ...(body && { body: Buffer.from(JSON.stringify(body)), contentType: 'application/json' }),
  });
  // Sets the headers that a fetch from the page would have.
  Object.assign(asked.headers, {
    'sec-fetch-site': 'same-origin',
    'sec-fetch-mode': 'cors',
    'sec-fetch-dest': 'empty',
  });
  await serve(asked as unknown as HttpRequest, answer as unknown as HttpResponse);
  await closed;
  return answer.isFailure ? undefined : JSON.parse(Buffer.concat(chunks).toString());
}
