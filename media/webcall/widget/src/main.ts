// The entry of widget.js, which a script tag loads.

import { warn } from "./browser";
import { moduleTags, mountTag } from "./tag";

const script = document.currentScript;
if (script instanceof HTMLScriptElement) {
  mountTag(script);
} else {
  // import.meta is a syntax error in a classic script, so the stack tells this file's URL.
  const { stack } = new Error();
  const tags = moduleTags().filter(({ src }) => stack?.includes(`${src}:`));
  tags.forEach(mountTag);
  if (!tags.length) warn("widget.js needs a script tag; import widget.mjs");
}
