// Leads the visitor from the button through the form to a call, or to a message.

import type { Events, Field, Mode, Options, State, Visitor } from "./api";
import { browser, pageUrl, visitorToken, warn } from "./browser";
import { answers, entryProblem, hasContact, hasElement, MAX_FIELDS, short, toField } from "./fields";
import { Phone, type PhoneEvents } from "./phone";
import { Service } from "./service";
import { type Draft, load, loadDraft, type Saved, saveDraft } from "./store";
import { View } from "./view";

/** What the card shows when it shows no call. */
export type Panel = "form" | "message" | "sent";

export class Controller {
  readonly service: Service;
  readonly view: View;
  readonly fields: Field[];
  draft: Draft;
  phone?: Phone;
  panel?: Panel;
  /** What the visitor has asked for last. */
  mode: Mode = "audio";
  delivery?: "sending" | "notSent";
  /** Is called four times a second during a call. */
  ontick?: () => void;

  /** Names the proxies and the group or agent. */
  readonly draftKey: string;
  /** The details of the last events, as JSON, and the last problem. */
  private readonly reported: Record<string, string> = { state: '{"state":"idle"}' };

  constructor(
    private readonly host: HTMLElement,
    readonly options: Options,
    home: string,
  ) {
    const { agent, form = [] } = options;
    const group = short(options.group) || "default";
    this.fields = form.map(toField);
    this.draftKey = `${home} ${agent ?? group}`;
    this.draft = loadDraft(this.draftKey);
    this.service = new Service(browser, home, agent ? { agent } : { group }, () => {
      const { availability, opens, config, fallback } = this.service;
      // Another balancer does not know the page of the script's own node.
      const problem = (!fallback && config.problem) || "";
      if (problem && problem !== this.reported.problem) warn("calls will be refused:", problem);
      this.reported.problem = problem;
      this.emitChange("availability", { availability, opens });
      if (this.panel === "form" && this.service.absence(this.mode)) this.show("message");
      else this.changed();
    });
    this.view = new View(host, this);
    this.changed();
  }

  get state(): State {
    return this.phone?.client.state ?? "idle";
  }

  get live(): boolean {
    return !!this.phone && !this.phone.client.over;
  }

  /** A form that has entries stays, whichever balancer has answered last. */
  get takesMessages(): boolean {
    return !!(this.service.config.messages || this.draft.open);
  }

  /** The site's own fields are asked unless they were answered before the call. */
  get messageFields(): Field[] {
    const { contactFields } = this;
    const own = this.fields.filter((field) => !contactFields.includes(field) && (!this.draft.call || entryProblem(field, this.draft.values)));
    return [...contactFields, ...own.filter((field) => !field.checkbox), { name: "text" }, ...own.filter((field) => field.checkbox)];
  }

  /** Nobody could reply to the message. A site that issues tokens knows its visitors. */
  get lacksContact(): boolean {
    const { visitor, visitorUrl } = this.options;
    return !visitor && !visitorUrl && !hasContact([...this.contactFields, ...this.fields], this.values);
  }

  private get contactFields(): Field[] {
    const room = this.fields.filter((field) => !hasElement(field)).length < MAX_FIELDS;
    return ["name", "number", "email"].flatMap((name) => this.fields.find((field) => field.name === name) ?? (room || name !== "email" ? { name } : []));
  }

  /** What the visitor has entered, over what the site has given. */
  get values(): Draft["values"] {
    return { name: short(this.options.name), subject: short(this.options.subject), ...this.draft.values };
  }

  set(visitor: Visitor): void {
    for (const key of ["name", "subject", "visitor"] as const) {
      if (key in visitor) this.options[key] = visitor[key];
    }
    this.changed();
  }

  enter(name: string, value: string): void {
    this.draft.values[name] = value;
    // With the old id, a changed message would be dropped as a repetition.
    this.draft.id = undefined;
    this.draft.open = this.panel === "message";
    this.saveDraft();
  }

  begin(mode: Mode): void {
    this.mode = mode;
    if (!this.fields.length) return this.dial();
    void this.service.refresh();
    this.phone = undefined;
    this.show("form");
  }

  dial(): void {
    const { mode, values } = this;
    const call = {
      id: "",
      ...this.service.target,
      from: short(values.name),
      subject: short(values.subject),
      page: pageUrl(),
      fields: answers(this.fields, values),
      video: mode === "video",
      textOnly: mode === "chat",
      frames: mode !== "chat" && this.options.transport === "websocket",
    };
    this.emit("start", { mode });
    this.start({ call, muted: false, cameraOff: false, deviceIds: {}, chat: [], unread: 0 });
  }

  /** Gives up a call that waits. */
  openMessage(): void {
    this.panel = "message";
    this.phone?.client.hangUp();
    this.phone = undefined;
    void this.service.refresh();
    this.show("message");
  }

  close(): void {
    this.phone = undefined;
    this.show();
  }

  async sendMessage(): Promise<void> {
    const { draft, values } = this;
    if (this.delivery === "sending") return;
    const id = (draft.id ??= browser.randomId());
    draft.open = true;
    this.saveDraft();
    this.delivery = "sending";
    this.changed();
    const { status, body } = await this.service.leave({
      id,
      ...(draft.call ?? this.service.target),
      name: short(values.name),
      number: short(values.number),
      text: values.text?.trim(),
      subject: short(values.subject),
      page: pageUrl(),
      fields: answers([...new Set([...this.fields, ...this.contactFields])], { ...values, number: "" }),
      visitor: await visitorToken(this.options),
    });
    const stored = status === 204;
    this.delivery = stored ? undefined : "notSent";
    if (!stored) warn("the message was not sent:", status || "no response", body);
    else this.emit("message", { id });
    if (stored && this.draft.id === id) this.draft = { values: {} };
    this.saveDraft();
    if (this.live) return;
    // Also a visitor who has closed the card meanwhile learns the result.
    if (stored) this.phone = undefined;
    this.show(stored ? "sent" : "message");
  }

  /** Leaves the call to the next page of the tab. */
  suspend(leaves: boolean): void {
    this.handOver()?.suspend(leaves);
  }

  /** Returns the call in progress, which this widget then has no more. */
  handOver(): Phone | undefined {
    const { phone } = this;
    if (!this.live) return undefined;
    this.phone = undefined;
    this.view.render();
    return phone;
  }

  /** Goes on with the call of another widget of this page. */
  adopt(phone: Phone): void {
    this.phone = phone;
    phone.moveTo(this.view.call, this.phoneEvents(() => phone));
  }

  /** Takes up the message of the tab's previous page, and with mayResume its call. */
  restore(mayResume: boolean): void {
    const saved = mayResume && load(this.service.home);
    this.draft = loadDraft(this.draftKey);
    if (saved) this.start(saved);
    else if (this.draft.open && !this.live) this.show("message");
    else this.changed();
  }

  private phoneEvents(phone: () => Phone): PhoneEvents {
    return {
      changed: () => this.changed(),
      tick: () => {
        this.ontick?.();
        this.view.render();
      },
      dtmf: (digit) => this.emit("dtmf", { digit }),
      answered: () => this.emit("answer", { agent: phone().client.agentName }),
      ended: () => this.ended(phone()),
    };
  }

  private start(saved: Saved): void {
    const phone: Phone = new Phone(this.service, this.options, saved, this.view.call, this.phoneEvents(() => phone));
    this.phone = phone;
    this.draft.call = undefined;
    this.show();
    phone.client.start();
  }

  private ended({ saved, client, duration, attended }: Phone): void {
    const { outcome = "ended", reason } = client;
    const { id, group, agent } = saved.call;
    // A message would be refused for the same reason.
    const misconfigured = outcome === "forbidden" || outcome === "unknown" || outcome === "unverified";
    if (misconfigured) warn("the call is refused:", reason);
    this.emit("end", { answered: !!saved.started, seconds: Math.round(duration / 1000), outcome });
    if (attended || misconfigured || outcome === "moved") return;
    const absent = outcome === "away" || outcome === "closed";
    if (absent) this.phone = undefined;
    if (absent || (this.takesMessages && outcome !== "ended")) this.panel = "message";
    this.draft.call = { call: saved.call.proxy && id, ...(agent ? { agent } : { group }) };
    const typed = [...saved.chat.filter((line) => line.from === "visitor").map((line) => line.text), this.view.call.chat.typed];
    if (this.takesMessages && typed.join("")) this.enter("text", [this.draft.values.text, ...typed].filter(Boolean).join("\n"));
  }

  private show(panel?: Panel): void {
    this.panel = panel;
    if (panel !== "message" && this.delivery === "notSent") this.delivery = undefined;
    const { text, number, email } = this.draft.values;
    this.draft.open = panel === "message" && this.takesMessages && !!(this.draft.open || text || number || email);
    this.saveDraft();
    this.changed();
  }

  private saveDraft(): void {
    saveDraft(this.draftKey, this.draft);
  }

  private changed(): void {
    this.emitChange("state", { state: this.state });
    this.view.render();
  }

  private emitChange<K extends keyof Events>(type: K, detail: Events[K]): void {
    const json = JSON.stringify(detail);
    if (this.reported[type] !== json) this.emit(type, detail);
    this.reported[type] = json;
  }

  /** Listeners run after the change is complete, so they may use the API. */
  private emit<K extends keyof Events>(type: K, detail: Events[K]): void {
    queueMicrotask(() => this.host.dispatchEvent(new CustomEvent(`bellwether-${type}`, { detail, bubbles: true })));
  }
}
