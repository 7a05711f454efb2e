// The entry of widget.mjs, which a site imports.

import type * as api from "./api";
import { warn } from "./browser";
import { check } from "./options";
import { moduleTags, mountTag } from "./tag";
import { mount } from "./widget";

export const create: typeof api.create = (options) => mount(check(options ?? {}, warn), import.meta.url);

// A server that renders the site may import the module, too.
if (typeof document === "object") moduleTags().filter(({ src }) => src === import.meta.url && src.includes("/widget.mjs")).forEach(mountTag);
