// Makes a widget of a script tag, and hands it to the site's functions.

import type { Widget } from "./api";
import { warn } from "./browser";
import { check } from "./options";
import { mount } from "./widget";

export function mountTag(script: HTMLScriptElement): void {
  const life = new AbortController();
  const widget = mount(check(script.dataset, warn, true), script.src, script, life);
  // An exception of the site's function stays its own.
  const run = (use: (widget: Widget) => void) => queueMicrotask(() => life.signal.aborted || use(widget));
  const queue = Array.isArray(window.bellwetherCall) ? window.bellwetherCall : (window.bellwetherCall = []);
  const push = queue.push.bind(queue);
  queue.forEach(run);
  queue.push = (...uses) => {
    uses.forEach(run);
    return push(...uses);
  };
}

/** A module has no document.currentScript, and runs once for all its tags. */
export const moduleTags = () => [...document.scripts].filter((script) => script.type === "module" && script.src);
