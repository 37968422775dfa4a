/**
 * Removes recognizable credentials from the text of a support bundle, by their form and by the name of their field.
 * Pure.
 */

const hidden = 'REDACTED';
const secretName =
  '(?:password|passwd|passphrase|secret|token|credentials?|authorization|cookie|signature|(?:api|access|private|shared|secret)[-_]?key|key[-_]?data)';
const secretField = new RegExp(`${secretName}$|^(?:headers|env|keys)$`, 'i');
const maxDepth = 32;
const forms: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*-----|$)/g, hidden],
  // PEM in base64, as in a kubeconfig.
  [/LS0tLS1CRUdJTi[\w+/=]+/g, hidden],
  [/\beyJ[\w-]+\.[\w-]+\.[\w-]*/g, hidden],
  [/("(?:headers|env)": ?)\{[^}]*\}?/g, `$1${hidden}`],
  // The output of a failed backup hook, which appears in status messages and in the logs of earlier versions. The
  // quotes may be JSON-escaped.
  [/((?:pre|post) hook in pod \\?"[^"]*", container \\?"[^"]*"): .*/g, `$1: ${hidden}`],
  // Join tokens.
  [/\b(?:master|worker)\.[a-z2-7]+\.[\w-]{16,}\.[\w-]+/g, hidden],
  [/\b(Bearer|Basic) +[\w.~+/=-]{8,}/gi, `$1 ${hidden}`],
  [/:\/\/[^\s/"]+@/g, `://${hidden}@`],
  [/(\bhttps?:\/\/[^\s"?]{1,2000}\?)[^\s"\\]+/g, `$1${hidden}`],
  [new RegExp(String.raw`(${secretName}"?[ \t]*[=:][ \t]*)(?:"(?:\\.|[^"\\\n])*"|'[^'\n]*'|\S+)`, 'gi'), `$1${hidden}`],
];

export function redactText(text: string): string {
  return forms.reduce((result, [form, replacement]) => result.replace(form, replacement), text);
}

export function redactValue(value: unknown, depth = 0): unknown {
  if (typeof value === 'string') return redactText(value);
  if (typeof value !== 'object' || value === null) return value;
  if (depth > maxDepth) return hidden;
  if (Array.isArray(value)) return value.map((item) => redactValue(item, depth + 1));
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, secretField.test(name) ? hidden : redactValue(item, depth + 1)]),
  );
}

/** Redacts a log of JSON records, one per line, with plain text such as stack traces between them. */
export function redactLog(log: string): string {
  const redactPart = (part: string) => {
    try {
      return JSON.stringify(redactValue(JSON.parse(part)));
    } catch {
      return redactText(part);
    }
  };
  return log
    .split(/^(\{.*\})$/m)
    .map(redactPart)
    .join('');
}
