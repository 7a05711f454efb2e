// The fields of the forms: their limits, and what is sent of their answers.

import type { Field } from "./api";
import { isWebUrl } from "./links";

export const MAX_FIELDS = 8;

/** What the visitor has entered, by the field's name. "text" is the message. */
export type Values = Record<string, string | undefined>;

export interface Answer {
  name: string;
  value: string;
}

/** Cuts a text to the protocol's limit for short fields. */
export const short = (text?: string) => text && [...text.trim()].slice(0, 256).join("");

export const maxLength = (name: string) => (name === "text" ? 2000 : name === "number" ? 64 : 256);

export const toField = (field: Field | string): Field =>
  typeof field === "string" ? { name: field.replace(/\*$/, ""), required: field.endsWith("*") } : field;

/** The protocol has elements of their own for these. */
export const hasElement = ({ name }: Field) => name === "name" || name === "subject";

/** Returns what is wrong with a site's form. */
export function fieldsProblem(form: unknown): string | undefined {
  if (!Array.isArray(form)) return "must be an array";
  const isText = (value: unknown, max = Infinity) => typeof value === "string" && !!value.trim() && value.length <= max;
  const fields = (form as Field[]).map((field) => toField(field ?? ""));
  for (const [i, { name, label = name, options, link, ...rest }] of fields.entries()) {
    const unknown = Object.keys(rest).find((key) => key !== "required" && key !== "checkbox");
    let problem;
    if (!isText(name, 64) || !isText(label)) problem = "name must be a string of 1 to 64 characters, and label a string";
    else if (name === "text" || name in {} || fields.findIndex((f) => f.name === name) < i) problem = `the name "${name}" is taken`;
    else if (options && !(Array.isArray(options) && options.length && options.every((o) => isText(o, 256)))) problem = "options must be an array of strings of 1 to 256 characters";
    else if (link && !isWebUrl(link)) problem = "link must be an http or https URL";
    else if (unknown) problem = `there is no such option: ${unknown}`;
    if (problem) return `field ${i + 1}: ${problem}`;
  }
  return fields.filter((field) => !hasElement(field)).length > MAX_FIELDS ? `at most ${MAX_FIELDS} fields beside name and subject` : undefined;
}

/** Names what is wrong with the entry of a field. */
export function entryProblem({ name, required }: Field, values: Values): "required" | "numberOrText" | "tooLong" | "invalid" | undefined {
  const value = values[name]?.trim();
  if (!value) return required ? "required" : name === "text" && !values.number?.trim() ? "numberOrText" : undefined;
  if (value.length > maxLength(name)) return "tooLong";
  // People read the number, so "030 1234, after 5" is fine.
  return (name === "number" && !/\p{Nd}/u.test(value)) || (name === "email" && !/^\S+@\S+$/.test(value)) ? "invalid" : undefined;
}

/** Reports whether the owner could reply: to a number, an address, or what the site's own text fields have. */
export const hasContact = (fields: Field[], values: Values) =>
  fields.some((field) => !hasElement(field) && !field.options && !field.checkbox && field.name !== "text" && values[field.name]?.trim());

export function answers(fields: Field[], values: Values): Answer[] {
  return fields.flatMap((field) => {
    const value = short(values[field.name]);
    return value && !hasElement(field) ? [{ name: field.name, value }] : [];
  });
}
