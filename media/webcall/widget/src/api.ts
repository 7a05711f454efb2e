// The JavaScript API of the web-call widget. Nodes serve this file as widget.d.ts, and the
// widget is compiled against it, so it holds only declarations.

/** Puts a widget on the page. A bad option is reported in the console, and ignored. */
export declare function create(options?: Options): Widget;

declare global {
  interface Window {
    /** Functions that get the widget of each script tag. They may be pushed before or after it has loaded. */
    bellwetherCall?: ((widget: Widget) => void)[];
  }
}

export interface Visitor {
  /** Shown to the agent; cut to 256 characters. */
  name?: string;
  /** Shown to the agent; cut to 256 characters. */
  subject?: string;
  /** A visitor token. */
  visitor?: string;
}

export interface Options extends Visitor {
  /** The URL of a balancer or proxy; by default the script's folder. */
  url?: string;
  /** The agent group; by default "default". */
  group?: string;
  /** The URI of one member of a group that allows direct calls. */
  agent?: string;
  /** A URL of the site that returns a visitor token before each call or message. */
  visitorUrl?: string;
  /** Also offer a video call. */
  video?: boolean;
  /** Also offer chat without a call. */
  chat?: boolean;
  /** What to ask before a call or chat. A string is a field's name, with "*" appended if it is required. */
  form?: (Field | string)[];
  /** The text of the button. */
  label?: string;
  /** en, de, es, fr or zh; with texts any language tag. */
  lang?: string;
  texts?: Partial<Record<Phrase, string>>;
  /** A CSS colour. */
  color?: string;
  theme?: "light" | "dark";
  corner?: "bottom-right" | "bottom-left" | "top-right" | "top-left";
  /** Lay the widget out in the page, wherever its element is put. */
  inline?: boolean;
  /** With false, the widget shows nothing until call, chat or leaveMessage. */
  launcher?: boolean;
  /** Always send audio over the WebSocket. */
  transport?: "websocket";
  /** With false, no echo cancellation, noise suppression or gain control. */
  processing?: boolean;
}

export interface Field {
  /** What the agent sees; at most 64 characters. name, number, email and subject have translated labels. */
  name: string;
  /** What the visitor sees; by default the name. */
  label?: string;
  required?: boolean;
  /** Makes the field a choice. */
  options?: string[];
  /** Makes the field a box to tick, whose answer is "yes". */
  checkbox?: boolean;
  /** An http or https URL that is linked after the label, such as a privacy policy. */
  link?: string;
}

export interface Widget {
  readonly element: HTMLElement;
  readonly state: State;
  readonly availability: Availability;
  /** When a closed group opens. */
  readonly opens: Date | undefined;
  /** Calls, after the form if there is one; if nobody is there, opens the message form. During a call it only shows the card. */
  call(options?: { video?: boolean }): void;
  /** As call, for a chat without audio. */
  chat(): void;
  /** Opens the message form, unless a call is in progress. */
  leaveMessage(): void;
  /** Applies to the next call, chat or message. */
  set(visitor: Visitor): void;
  hangUp(): void;
  /** Returns a function that removes the listener. */
  on<K extends keyof Events>(type: K, listener: (detail: Events[K]) => void): () => void;
  /** Removes the widget for good. Its call is muted, and ends unless another widget is created within two seconds. */
  destroy(): void;
}

/** Each also bubbles from the element, as a CustomEvent whose type is "bellwether-" and the name. */
export interface Events {
  availability: { availability: Availability; opens?: Date };
  state: { state: State };
  /** Once for a call, also if it spans several pages; likewise answer and end. */
  start: { mode: Mode };
  answer: { agent?: string };
  end: { answered: boolean; seconds: number; outcome: Outcome };
  /** The visitor's message is stored. */
  message: { id: string };
  /** The agent has pressed a key. */
  dtmf: { digit: string };
}

export type Mode = "audio" | "video" | "chat";
export type State = "idle" | "connecting" | "queued" | "ringing" | "connected" | "reconnecting" | "ended" | "error";
/** busy: the visitor would queue. away: no agent is there. closed: outside the opening hours. */
export type Availability = "unknown" | "available" | "busy" | "away" | "closed";
/** Why a call is over; also the name of the text that says so. */
export type Outcome =
  | "ended" | "moved" | "away" | "closed" | "busy" | "nobody" | "forbidden" | "unverified" | "unknown" | "tooMany" | "noMedia"
  | "unavailable" | "timeout" | "unreachable" | "lost" | "failed"
  | "micRefused" | "micPolicy" | "micMissing" | "micBusy" | "insecure" | "unsupported";

/** The names of the texts. */
export type Phrase =
  | "title" | "call" | "again" | "videoCall" | "startChat" | "endChat" | "hangup" | "mute" | "camera" | "keypad" | "chat"
  | "unread" | "devices" | "microphone" | "speaker" | "close" | "minimize" | "expand" | "send" | "message" | "noLines" | "pending"
  | "undelivered" | "agent" | "visitor" | "star" | "hash" | "selfView" | "farView" | "sound" | "available" | "allBusy" | "away"
  | "closed" | "opens" | "formIntro" | "name" | "number" | "email" | "subject" | "details" | "required" | "invalid" | "tooLong"
  | "numberOrText" | "numberOrEmail" | "leave" | "voicemail" | "mailbox" | "sending" | "thanks" | "sent" | "notSent" | "connecting" | "allowMic" | "ringing"
  | "waiting" | "queued" | "position" | "etaShort" | "eta" | "connected" | "held" | "reconnecting" | "offline" | "ended"
  | "chatEnded" | "moved" | "busy" | "nobody" | "forbidden" | "unverified" | "unknown" | "tooMany" | "noMedia" | "unavailable"
  | "timeout" | "unreachable" | "lost" | "noNetwork" | "failed" | "retrySeconds" | "retryMinutes" | "micRefused" | "micPolicy"
  | "micMissing" | "micBusy" | "insecure" | "unsupported" | "soundBlocked" | "noAudio" | "noCamera" | "noFarVideo" | "audioOnly"
  | "deviceFailed" | "digitsOnly";
