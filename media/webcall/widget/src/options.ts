// Checks what a site gives as attributes or options.

import type { Options } from "./api";
import { fieldsProblem } from "./fields";
import { isWebUrl } from "./links";
import { column, languages, phrases } from "./strings";

type Given = Record<string, unknown>;
/** Returns what is wrong with a value. */
type Rule = (value: unknown, all: Given) => string | false | undefined;

const text: Rule = (value) => typeof value !== "string" && "must be a string";
const flag: Rule = (value) => typeof value !== "boolean" && "must be true or false";
const oneOf = (...values: string[]): Rule => (value) => !values.includes(value as string) && `must be ${values.join(" or ")}`;

const rules: Record<keyof Options, Rule> = {
  group: text, agent: text, name: text, subject: text, visitor: text, visitorUrl: text, label: text, color: text,
  video: flag, chat: flag, inline: flag, launcher: flag, processing: flag,
  theme: oneOf("light", "dark"),
  corner: oneOf("bottom-right", "bottom-left", "top-right", "top-left"),
  transport: oneOf("websocket"),
  url: (value) => !isWebUrl(value) && "must be an http or https URL",
  form: fieldsProblem,
  lang: (value, all) =>
    !(typeof value === "string" && (column(value) >= 0 || (all.texts && /^[a-z]{2,3}(-[a-z]{4})?(-[a-z]{2})?$/i.test(value)))) &&
    `must be ${languages.join(" or ")}, or a language tag with texts`,
  texts(value) {
    if (typeof value !== "object") return "must be an object";
    const bad = Object.entries(value as Given).find(([key, words]) => !(key in phrases) || typeof words !== "string" || !words);
    return bad && `"${bad[0]}" must be a Phrase of widget.d.ts, with a string`;
  },
};

function decode(key: string, value: string): unknown {
  if (key === "processing") return !/^(off|false)$/.test(value);
  if (rules[key as keyof Options] === flag) return value !== "false";
  if (key === "form" && !/^\s*[[{]/.test(value)) return value.match(/[^\s,]+/g);
  return value && (key === "form" || key === "texts") ? JSON.parse(value) : value;
}

/** Returns the valid options, and warns of each other one. With attributes, given is the dataset of a tag. */
export function check(given: object, warn: (problem: string) => void, attributes = false): Options {
  const options: Given = {};
  const known = Object.keys(rules);
  const spell = (key: string) => (attributes ? `data-${key.replace(/[A-Z]/g, "-$&").toLowerCase()}` : key);
  for (const [key, raw] of Object.entries(given as Given)) {
    let problem;
    if (known.includes(key)) {
      try {
        const value = (attributes ? decode(key, raw as string) : raw) ?? "";
        problem = value !== "" && rules[key as keyof Options](value, given as Given);
        if (!problem) options[key] = value === "" ? undefined : value;
      } catch (error) {
        problem = `must be JSON (${(error as Error).message})`;
      }
    } else {
      // Consent managers and frameworks put their own attributes on a tag.
      const similar = known.find((name) => name.startsWith(key.slice(0, 3)));
      problem = similar ? `did you mean ${spell(similar)}?` : !attributes && "there is no such option";
    }
    if (problem) warn(`${spell(key)} is ignored: ${problem}`);
  }
  return options;
}
