// Finds the links in a text. A link is only ever http or https.

/** A user name is refused, since it can pass for the host. */
export function isWebUrl(text: unknown): text is string {
  try {
    const url = new URL(text as string);
    return typeof text === "string" && /^https?:$/.test(url.protocol) && !url.username && !url.password;
  } catch {
    return false;
  }
}

/** Splits a text into parts, of which those at odd indexes are links. */
export function splitLinks(text: string): string[] {
  const parts = [];
  let from = 0;
  // A link has brackets only in pairs, and no invisible characters.
  for (const match of text.matchAll(/\bhttps?:\/\/(?:[^\s\p{C}<>"()“”«»\u3000-\u303f\uff00-\uff20]|\([\w%.,-]*\))+/giu)) {
    let link = match[0];
    while (".,;:!?'’]…".includes(link.slice(-1))) link = link.slice(0, -1);
    if (!isWebUrl(link)) continue;
    parts.push(text.slice(from, match.index), link);
    from = match.index + link.length;
  }
  return [...parts, text.slice(from)];
}
