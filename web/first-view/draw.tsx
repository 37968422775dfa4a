/**
 * Renders the first view on a master, with the page's own components, so that the browser can hydrate it. Masters run
 * this without browser APIs (src/apiserver/dashboard/first-view.ts), and reuse the context for all users. Each
 * rendering is therefore synchronous, and first replaces the previous user's session, permissions and data.
 */
import { render } from 'preact';
import { type Answers, keepSentAlong } from '../api/sent-along.ts';
import { Shell } from '../parts/shell.tsx';
import { parseRoute, route } from '../route.ts';
import { nowMs } from '../text/now.ts';
import { Branch } from './document.ts';
import { learn, withoutRest } from './questions.ts';

export { nextQuestions } from './questions.ts';

interface FirstView {
  readonly markup: string;
  /** The API responses to embed in the page. */
  readonly answers: Answers;
}

/** `answers` holds the responses to all requests of `nextQuestions`. */
export function draw(address: string, answers: Answers): FirstView {
  route.value = parseRoute(address);
  nowMs.value = Date.now();
  learn(address, answers);
  const body = new Branch('', 'body');
  const place = body as unknown as Element;
  try {
    render(<Shell />, place);
    return { markup: body.childNodes.join(''), answers: withoutRest(answers) };
  } finally {
    render(null, place);
    keepSentAlong({});
  }
}
