// Keeps a call and the entries of the forms in sessionStorage, for the next page of the tab.

import type { Call } from "./client";
import type { Values } from "./fields";
import type { Target } from "./service";

/** No proxy waits longer for a page. */
const MAX_AGE = 90_000;

export interface Line {
  id: string;
  from: "agent" | "visitor";
  text: string;
  /** Waits for the call to be connected. */
  pending?: boolean;
  undelivered?: boolean;
}

export interface Saved {
  call: Call;
  muted: boolean;
  cameraOff: boolean;
  deviceIds: { audio?: string; video?: string; speaker?: string };
  /** When the agent answered, in ms since 1970. */
  started?: number;
  chat: Line[];
  unread: number;
  minimized?: boolean;
}

export interface Draft {
  values: Values;
  /** The message form is open, and has entries. */
  open?: boolean;
  /** The id with which these values were sent, perhaps in vain. */
  id?: string;
  /** The call that nobody answered. */
  call?: Target & { call?: string };
}

function write(key: string, value?: object): void {
  try {
    if (value) sessionStorage.setItem(key, JSON.stringify(value));
    else sessionStorage.removeItem(key);
  } catch {
    // Without storage everything works, but does not outlive the page.
  }
}

function read<T>(key: string, valid: (value: T) => unknown): T | undefined {
  try {
    const value = JSON.parse(sessionStorage.getItem(key) ?? "") as T;
    return valid(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Forgets the stored call if saved is undefined. */
export function save(base: string, saved?: Saved): void {
  write(`bellwether-call ${base}`, saved && { ...saved, at: Date.now() });
}

export function load(base: string): Saved | undefined {
  return read<Saved & { at: number }>(
    `bellwether-call ${base}`,
    (saved) => saved.call.token && saved.deviceIds && Array.isArray(saved.chat) && Date.now() - saved.at < MAX_AGE,
  );
}

/** Stores nothing for a visitor who has entered nothing. */
export function saveDraft(key: string, draft: Draft): void {
  write(`bellwether-draft ${key}`, Object.values(draft.values).some(Boolean) ? draft : undefined);
}

export function loadDraft(key: string): Draft {
  return read<Draft>(`bellwether-draft ${key}`, ({ values }) => Object.values(values).every((value) => typeof value === "string")) ?? { values: {} };
}
