// Keeps a call and the entries of the forms in sessionStorage, for the next page of the tab.

import { type Call, patience } from "./client";
import type { Values } from "./fields";
import type { Target } from "./service";

/** How long a proxy may take to notice that a page has gone. */
const SILENCE = 60_000;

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

/** Forgets the stored call if saved is undefined. held: its page goes on with it. */
export function save(base: string, saved?: Saved, held?: boolean): void {
  write(`bellwether-call ${base}`, saved && { ...saved, at: Date.now(), held });
}

/**
 * Returns a call that its page has let go, or has lost when the browser killed it. A window that
 * a page opens has a copy of the storage, while that page still has the call.
 */
export function load(base: string): Saved | undefined {
  const saved = read<Saved & { at: number; held?: boolean }>(
    `bellwether-call ${base}`,
    ({ call, deviceIds, chat, at }) => call.token && deviceIds && Array.isArray(chat) && Date.now() - at < SILENCE + patience(call),
  );
  const [arrival] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  if (!saved?.held || arrival?.type !== "navigate") return saved;
  save(base);
  return undefined;
}

/** Stores nothing for a visitor who has entered nothing. */
export function saveDraft(key: string, draft: Draft): void {
  write(`bellwether-draft ${key}`, Object.values(draft.values).some(Boolean) ? draft : undefined);
}

export function loadDraft(key: string): Draft {
  return read<Draft>(`bellwether-draft ${key}`, ({ values }) => Object.values(values).every((value) => typeof value === "string")) ?? { values: {} };
}
