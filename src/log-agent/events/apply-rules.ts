/**
 * Applies a pipeline's rules to an event in the order listed. A rule drops, masks or renames fields, or discards the
 * event. Pure.
 */
import { RE2JS } from 're2js';
import type { LogRule } from '../../api/log-pipelines/types.ts';
import type { FieldValue } from '../record.ts';
import { withoutColors } from './colors.ts';
import { changeField, changeSubtree, type Fields, fieldAt, mapTexts, valuesAt } from './field-paths.ts';

export interface Content {
  /**
   * The event's text before parsing and rules. For an event that arrived with fields but no text, these fields as JSON.
   */
  readonly written: string;
  /** The part of the text that is sent in addition to the fields. */
  readonly text: string;
  readonly fields: Fields;
}

/** Returns undefined to discard the event. */
export type ApplyRule = (content: Content) => Content | undefined;

const defaultMask = '***';

/**
 * Returns undefined if there are no rules.
 *
 * @throws Error for an invalid pattern
 */
export function compileRules(rules: readonly LogRule[]): ApplyRule | undefined {
  if (rules.length === 0) return undefined;
  const compiled = rules.map(compileRule);
  return (content) => {
    let now: Content | undefined = content;
    for (const apply of compiled) {
      now = apply(now);
      if (!now) return undefined;
    }
    return now;
  };
}

function compileRule({ drop, mask, rename, discard }: LogRule): ApplyRule {
  if (drop !== undefined)
    return (content) => ({ ...content, fields: changeSubtree(content.fields, drop, () => undefined) });
  if (rename) return (content) => ({ ...content, fields: renamed(content.fields, rename) });
  if (mask) return maskRule(mask);
  if (!discard) return (content) => content;
  const { pattern, field } = discard;
  const compiled = RE2JS.compile(pattern);
  return (content) => {
    const values = field === undefined ? [content.written] : valuesAt(content.fields, field);
    return values.some((value) => compiled.matcher(textOf(value)).find()) ? undefined : content;
  };
}

function maskRule({ pattern, field, with: mask = defaultMask }: NonNullable<LogRule['mask']>): ApplyRule {
  const compiled = RE2JS.compile(pattern);
  const replacement = RE2JS.quoteReplacement(mask);
  const cover = (text: string): string => {
    // Match without color codes first, because a code next to a secret, or within it, would keep the pattern from
    // matching.
    const plain = withoutColors(text);
    if (compiled.matcher(plain).find()) return compiled.matcher(plain).replaceAll(replacement);
    return plain !== text && compiled.matcher(text).find() ? compiled.matcher(text).replaceAll(replacement) : text;
  };
  if (field === undefined)
    return (content) => ({ ...content, text: cover(content.text), fields: mapTexts(content.fields, cover) as Fields });
  return (content) => ({ ...content, fields: changeSubtree(content.fields, field, (value) => mapTexts(value, cover)) });
}

/** The renamed field replaces an existing field of that name. */
function renamed(fields: Fields, { from, to }: NonNullable<LogRule['rename']>): Fields {
  const value = fieldAt(fields, from);
  if (value === undefined || from === to) return fields;
  return { ...changeField(fields, from, (one) => (one === value ? undefined : one)), [to]: value };
}

function textOf(value: FieldValue): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
