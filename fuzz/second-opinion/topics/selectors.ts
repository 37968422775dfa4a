/** Compares the parsing and matching of valid and invalid selector strings. */
import { type FieldTerms, parseFieldSelector } from '../../../src/api/meta/field-selector.ts';
import { matchesLabels, parseLabelSelector } from '../../../src/api/meta/label-selector.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import type { Topic } from '../types.ts';

type Selection = { readonly selector: string; readonly sets: readonly Record<string, string>[] };

const keys = ['a', 'b', 'x.y/c', 'in', 'notin', 'A-b_c.d'];
const values = ['1', '2', '10', 'x', '', 'in', '-3', 'a.b', '007'];
const space = (prng: Prng): string => (prng.chance(0.2) ? prng.pick([' ', '  ', '\t', '\n']) : '');

function labelTerm(prng: Prng): string {
  const key = prng.pick(keys);
  const blank = () => space(prng);
  switch (prng.integer(0, 6)) {
    case 0:
      return `${blank()}${key}${blank()}`;
    case 1:
      return `${blank()}!${blank()}${key}`;
    case 2: {
      const list = Array.from({ length: prng.integer(0, 3) }, () => blank() + prng.pick(values) + blank());
      return `${key} ${blank()}${prng.pick(['in', 'notin'])}${blank()}(${list.join(',')})${blank()}`;
    }
    default:
      return `${key}${blank()}${prng.pick(['=', '==', '!=', '>', '<'])}${blank()}${prng.pick(values)}${blank()}`;
  }
}

/** Inserts, replaces or removes one character in up to a fifth of the calls. */
function damaged(prng: Prng, text: string): string {
  if (prng.chance(0.8)) return text;
  const at = prng.integer(0, text.length);
  const what = prng.pick([',', '=', '!', '(', ')', ' ', '<', '/', '"', '&', '', '\\', 'ä', '.']);
  return text.slice(0, at) + what + text.slice(at + prng.integer(0, 1));
}

function joined(prng: Prng, term: (prng: Prng) => string): string {
  return damaged(prng, Array.from({ length: prng.integer(0, 3) }, () => term(prng)).join(','));
}

function sets(prng: Prng): Record<string, string>[] {
  return Array.from({ length: 6 }, () =>
    Object.fromEntries(keys.filter(() => prng.chance(0.5)).map((key) => [key, prng.pick(values)])),
  );
}

export const labelSelectors: Topic<Selection> = {
  name: 'label-selector',
  make: (prng) => ({ selector: joined(prng, labelTerm), sets: sets(prng) }),
  answer({ selector, sets }) {
    const requirements = parseLabelSelector(selector);
    return sets.map((labels) => matchesLabels(requirements, labels));
  },
};

const fieldTerm = (prng: Prng): string =>
  `${prng.pick(keys)}${prng.pick(['=', '==', '!=', ''])}${prng.pick([...values, '\\,', 'a\\=b', '\\\\', 'a\\', '\\x'])}`;

const holds = (terms: FieldTerms, fields: Record<string, string>): boolean =>
  terms.every(({ field, value, negated }) => ((fields[field] ?? '') === value) !== negated);

export const fieldSelectors: Topic<Selection> = {
  name: 'field-selector',
  make: (prng) => ({ selector: joined(prng, fieldTerm), sets: sets(prng) }),
  answer({ selector, sets }) {
    const terms = parseFieldSelector(selector);
    return sets.map((fields) => holds(terms, fields));
  },
};
