/** Prepares texts of users for messages. They may contain control characters, and an annotation may be 256 KiB long. */

/** The text itself, or its beginning and its length. */
export function shortened(text: string): string {
  return shortenedTo(100, text);
}

export function shortenedTo(max: number, text: string): string {
  return text.length <= max ? text : `${text.slice(0, max)}… (${text.length} characters)`;
}

const escapes: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Longer than any message of the programs themselves. */
const maxLineLength = 2000;

/**
 * The text on one line. Characters that control a terminal, begin a new line or change the direction of the text are escaped
 * as in source code, such as `\x1b`.
 */
export function printable(text: string): string {
  return shortenedTo(maxLineLength, text).replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (character) => {
    const code = (character.codePointAt(0) ?? 0).toString(16);
    return (
      escapes[character] ?? (code.length <= 2 ? `\\x${code.padStart(2, "0")}` : `\\u{${code}}`)
    );
  });
}

/** The text in quotes, for messages that name a value. It is shortened, on one line, and its own quotes are escaped. */
export function quoted(text: string): string {
  return `"${printable(shortened(text).replace(/["\\]/g, "\\$&"))}"`;
}
