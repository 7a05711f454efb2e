// The XML of the web-call protocol: elements, attributes, text and character references, nothing else.

export type Attributes = Record<string, string | number | undefined>;

export interface Element {
  name: string;
  attrs: Record<string, string | undefined>;
  text: string;
  children: Element[];
}

const named: Record<string, string> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };

/** Escapes text, and drops the characters that XML 1.0 cannot carry. */
export function escape(text: string): string {
  return text
    .replace(/[^\t\n\r -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, "")
    .replace(/[&<>"\r]/g, (c) => `&${Object.keys(named).find((name) => named[name] === c) ?? "#13"};`);
}

function unescape(text: string): string {
  return text.replace(/&(?:#(x[\da-fA-F]+|\d+)|(amp|lt|gt|quot|apos));/g, (_, number?: string, name?: string) => {
    const code = Number(`0${number}`);
    return named[name ?? ""] ?? (code <= 0x10ffff ? String.fromCodePoint(code) : "\ufffd");
  });
}

/** Writes an element around content, which is XML. Undefined attributes are left out. */
export function write(name: string, attrs: Attributes, content = ""): string {
  let start = name;
  for (const [key, value] of Object.entries(attrs)) {
    if (value !== undefined) start += ` ${key}="${escape(String(value))}"`;
  }
  return content ? `<${start}>${content}</${name}>` : `<${start}/>`;
}

/** Writes an element that holds text, or nothing if there is no text. */
export function field(name: string, text?: string): string {
  return text ? write(name, {}, escape(text)) : "";
}

/** Returns the root element, or undefined if the source is malformed. */
export function parse(source: string): Element | undefined {
  const token = /<(\w+)((?:\s+[\w:-]+\s*=\s*(?:"[^"]*"|'[^']*'))*)\s*(\/?)>|<\/(\w+)\s*>|([^<]+)/y;
  const top: Element = { name: "", attrs: {}, text: "", children: [] };
  const open: Element[] = [];
  while (token.lastIndex < source.length) {
    const match = token.exec(source);
    if (!match) return undefined;
    const [, name, attrs = "", empty, end, text = ""] = match;
    const parent = open[open.length - 1] ?? top;
    if (name) {
      const element: Element = { name, attrs: {}, text: "", children: [] };
      for (const [, key = "", value = ""] of attrs.matchAll(/([\w:-]+)\s*=\s*("[^"]*"|'[^']*')/g)) {
        element.attrs[key] = unescape(value.slice(1, -1));
      }
      parent.children.push(element);
      if (!empty) open.push(element);
    } else if (!end) {
      parent.text += unescape(text);
    } else if (open.pop()?.name !== end) {
      return undefined;
    }
  }
  return open.length === 0 && top.children.length === 1 ? top.children[0] : undefined;
}

export function child(element: Element, name: string): Element | undefined {
  return element.children.find((c) => c.name === name);
}
