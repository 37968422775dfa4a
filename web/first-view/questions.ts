/**
 * The API requests that the first view (the server-rendered overview page) needs. Their responses are embedded in the
 * page, so the browser does not repeat them.
 */
import { glancePath, mastersPath, maySeeMasters } from '../api/cluster.ts';
import { type Discovery, discoveryAccept, discoveryPaths, learnKinds } from '../api/kinds.ts';
import { learnNamespaces, mayListNamespaces, type Named, namespacesAccept, namespacesPath } from '../api/namespaces.ts';
import { problemsPath } from '../api/problems.ts';
import { forgetRights, learnRights, type RulesReview, rightsPath, rightsQuestion } from '../api/rights.ts';
import { type Answers, keepSentAlong } from '../api/sent-along.ts';
import { learnSession, type Session, sessionPath } from '../api/session.ts';
import { tableAccept } from '../api/table.ts';
import { tablesOfTroubles } from '../parts/use-troubles.ts';
import { parseRoute } from '../route.ts';

export interface Question {
  /** The key of its response in {@link Answers}. */
  readonly key: string;
  readonly path: string;
  readonly accept?: string;
  /** The body of a POST. If absent, the request is a GET. */
  readonly body?: object;
}

const rightsKey = (namespace: string) => `${rightsPath} ${namespace}`;

/**
 * Returns the next requests, which depend on earlier responses. An empty list means that the responses are complete.
 * Undefined means that this user has no first view at `address`. A rejected request has the value `undefined` in
 * `answers`.
 */
export function nextQuestions(address: string, answers: Answers): readonly Question[] | undefined {
  const { page, namespace } = parseRoute(address);
  if (page !== 'overview') return undefined;
  const needed = [
    [{ key: sessionPath, path: sessionPath }],
    [
      ...discoveryPaths.map((path) => ({ key: path, path, accept: discoveryAccept })),
      ...placesOf(namespace).map((place) => ({ key: rightsKey(place), path: rightsPath, body: rightsQuestion(place) })),
    ],
  ];
  for (const questions of needed) {
    const missing = questions.filter(({ key }) => answers[key] === undefined);
    if (missing.length > 0) return missing.some(({ key }) => key in answers) ? undefined : missing;
  }
  learnBasics(namespace, answers);
  // A user who cannot list namespaces gets no first view, because the dashboard opens in one of that user's namespaces
  // instead.
  if (!mayListNamespaces()) return undefined;
  const tables = [...tablesOfTroubles(namespace).values()].map(({ firstPage }) => firstPage);
  const shown = [
    { key: namespacesPath, path: namespacesPath, accept: namespacesAccept },
    ...(maySeeMasters() ? [{ key: mastersPath, path: mastersPath }] : []),
    { key: glancePath(namespace), path: glancePath(namespace) },
    { key: problemsPath(namespace), path: problemsPath(namespace) },
    ...tables.map((path) => ({ key: path, path, accept: tableAccept })),
  ];
  return shown.filter(({ key }) => !(key in answers));
}

/** Replaces the session, kinds, permissions, namespaces and embedded responses, which may belong to another user. */
export function learn(address: string, answers: Answers): void {
  learnBasics(parseRoute(address).namespace, answers);
  learnNamespaces(answers[namespacesPath] as Named);
  keepSentAlong(answers);
}

/** Reduces the namespaces to their names. With many namespaces, their other fields would be most of the page. */
export function withoutRest(answers: Answers): Answers {
  const { items } = answers[namespacesPath] as Named;
  return { ...answers, [namespacesPath]: { items: items.map(({ metadata: { name } }) => ({ metadata: { name } })) } };
}

function learnBasics(namespace: string, answers: Answers): void {
  learnSession(answers[sessionPath] as Session);
  learnKinds(discoveryPaths.map((path) => answers[path] as Discovery));
  forgetRights();
  for (const place of placesOf(namespace)) learnRights(place, answers[rightsKey(place)] as RulesReview);
}

const placesOf = (namespace: string) => [...new Set(['', namespace])];
