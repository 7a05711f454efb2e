// Draws the launcher and the card, and turns clicks and keys into the controller's actions.

import type { Phrase } from "./api";
import { warn } from "./browser";
import { CallView } from "./callview";
import { palette } from "./color";
import type { Controller } from "./controller";
import { adopt, button, h, icon, type Icon, parseColor, relabel, set, setCount, setIcon, setText } from "./dom";
import { FormView } from "./formview";
import type { Phone } from "./phone";
import { column, language, type Translate, translator, when } from "./strings";
import css from "./widget.css";

const GREEN = [11, 122, 90];

function duration(ms: number): string {
  return new Date(ms).toISOString().slice(ms < 3_600_000 ? 14 : 11, 19);
}

/** The site sees only the host element, and would take typing for its own shortcuts. */
function keepTyping(event: KeyboardEvent): void {
  if ((event.target as Element).matches("input,textarea,select") && event.key !== "Tab") event.stopPropagation();
}

export class View {
  readonly call: CallView;

  private readonly lang: string;
  private readonly t: Translate;
  private readonly root: ShadowRoot;
  private readonly card: HTMLElement;
  private readonly form: FormView;
  private readonly avatar = h("div", { class: "avatar" }, icon("handset"));
  private readonly badge = h("b", { "data-role": "badge", "aria-hidden": "true" });
  private readonly title = h("div", { class: "title" });
  private readonly status = h("div", { "data-role": "status", role: "status", "aria-live": "polite" });
  private readonly timer = h("div", { "data-role": "timer", role: "timer", "aria-live": "off" });
  private readonly notice = h("div", { "data-role": "notice", "aria-live": "polite" });
  private readonly availability = h("em", { "data-role": "availability" });
  private readonly launcher = h("div", { class: "launcher" });
  private readonly buttons;
  /** The site's element that had the focus before the card. */
  private opener?: HTMLElement;

  constructor(
    private readonly host: HTMLElement,
    private readonly controller: Controller,
  ) {
    const { options } = controller;
    const { lang, color } = options;
    this.lang = lang && column(lang) < 0 ? lang : language([lang, document.documentElement.lang, ...navigator.languages]);
    const t = (this.t = translator(this.lang, options.texts));
    this.root = host.attachShadow({ mode: "open" });
    const call = (this.call = new CallView(this.root, this.lang, t));
    this.form = new FormView(controller, t);
    const b = (this.buttons = {
      call: button("call", t("call"), "handset", () => (this.onlyMessage ? controller.openMessage() : controller.begin("audio"))),
      videoCall: button("video-call", t("videoCall"), "camera", () => controller.begin("video")),
      chat: button("start-chat", t("startChat"), "chat", () => controller.begin("chat")),
      message: button("message", t("leave"), "mail", () => controller.openMessage()),
      giveUp: button("give-up", t("leave"), "mail", () => controller.openMessage()),
      minimize: button("minimize", t("minimize"), "minimize", () => controller.phone?.minimize(!controller.phone.saved.minimized)),
      close: button("close", t("close"), "close", () => controller.close()),
      sound: h("button", { type: "button", class: "primary", "data-action": "sound" }, t("sound")),
    });
    b.sound.onclick = () => controller.phone?.play();
    b.call.append(this.availability);
    this.avatar.append(this.badge);
    this.launcher.append(b.call, ...(options.video ? [b.videoCall] : []), ...(options.chat ? [b.chat] : []), b.message);

    const card = (this.card = h(
      "section",
      { lang: this.lang, "aria-label": options.label ?? t("title") },
      h("div", { class: "head" }, this.avatar, h("div", { class: "words" }, this.title, this.status), this.timer, b.minimize, b.close),
      call.stage,
      this.notice,
      b.sound,
      ...Object.values(call.drawers),
      this.form.element,
      b.giveUp,
      call.controls,
      this.launcher,
      call.announcer,
      call.audio,
    ));
    card.onkeydown = (event) => this.key(event);
    card.onkeypress = card.onkeyup = keepTyping;
    const brand = color ? parseColor(color) : GREEN;
    if (!brand) warn(`color is ignored: "${color}" is no CSS color`);
    for (const [name, rgb] of Object.entries(palette(brand ?? GREEN))) card.style.setProperty(`--${name}`, `rgb(${rgb.join()})`);
    set(host, "data-theme", options.theme);
    set(host, "data-corner", options.corner);
    host.toggleAttribute("data-inline", !!options.inline);
    adopt(this.root, css);
    this.root.append(card);
  }

  /** The main button leads to the message form. */
  private get onlyMessage(): boolean {
    return !!this.controller.service.absence("audio") && this.controller.takesMessages;
  }

  /** Moves the focus from the site's own button into the card. */
  takeFocus(): void {
    if (document.activeElement !== this.host) this.opener = document.activeElement as HTMLElement;
    this.focus();
  }

  render(): void {
    const { controller, card, buttons: b } = this;
    const { phone, panel, live, state, options, takesMessages } = controller;
    const focused = this.root.activeElement;
    const minimized = phone?.saved.minimized;
    const open = !!(phone ?? panel);
    const form = panel === "form" || (panel === "message" && takesMessages) ? panel : undefined;

    set(this.host, "data-state", state);
    set(this.host, "data-availability", controller.service.availability);
    set(card, "data-view", panel ?? (!phone ? "launcher" : minimized ? "minimized" : phone.mode));
    card.hidden = !open && options.launcher === false;
    this.call.render(panel ? undefined : phone);
    this.form.render(form);
    this.renderHead();
    const notice = live ? phone?.advice : undefined;
    setText(this.notice, notice ? this.t(notice) : "");
    b.sound.hidden = notice !== "soundBlocked";
    b.giveUp.hidden = !(takesMessages && !minimized && !panel && (live ? phone?.keptWaiting : state === "ended" || phone?.attended));
    b.minimize.hidden = !live || (!!options.inline && !minimized);
    b.close.hidden = live || !open;
    this.renderLauncher(open, !!form);
    if (focused && (!focused.isConnected || focused.closest("[hidden]"))) this.focus();
  }

  /** Focus goes to a harmless control, so that a repeated key neither hangs up nor calls again. */
  private focus(): void {
    const { call, buttons: b } = this;
    const field = this.form.element.querySelector<HTMLElement>("[name]");
    const target = [field, call.buttons.mute, call.chat.input, b.minimize, b.close, this.opener, b.call].find((e) => e && !e.closest("[hidden]"));
    if (target === this.opener) this.opener = undefined;
    target?.focus({ preventScroll: true });
  }

  private renderHead(): void {
    const { t, buttons: b } = this;
    const { phone, panel, state, options, draft, service, takesMessages } = this.controller;
    const { started, minimized, muted, unread = 0 } = phone?.saved ?? {};
    const chat = (phone ?? this.controller).mode === "chat";
    let image: Icon = state === "error" ? "alert" : minimized && muted ? "microphoneOff" : started && !phone?.ended ? "person" : chat ? "chat" : "handset";
    let title = phone?.recording ? t("mailbox") : phone?.client.agentName ?? (chat ? t("chat") : (options.label ?? t("title")));
    // "Available now" would mock a visitor whom nobody has answered.
    let status = phone ? this.describe(phone) : draft.call && service.availability === "available" ? "" : this.describeAvailability();
    if (panel === "sent") [image, title, status] = ["check", t("thanks"), t("sent")];
    else if (panel === "form") status = t("formIntro");
    else if (panel && takesMessages) [image, title] = ["mail", t("leave")];
    else if (!panel && !phone) title = status = "";
    setIcon(this.avatar, image);
    setText(this.title, title);
    set(this.title, "data-role", panel === "sent" ? panel : undefined);
    setText(this.status, status);
    setText(this.timer, phone && started && !chat ? duration(phone.duration) : "");
    setCount(this.badge, minimized ? unread : 0);
    const action = minimized ? "expand" : "minimize";
    relabel(b.minimize, t(action) + (minimized && unread ? ` (${t("unread", unread)})` : ""), action);
  }

  private renderLauncher(open: boolean, form: boolean): void {
    const { t, buttons: b, onlyMessage } = this;
    const { phone, panel, live, service, options, takesMessages } = this.controller;
    const absent = !!service.absence();
    const hopeless = /micPolicy|insecure|unsupported/.test(phone?.client.outcome ?? "");
    if (onlyMessage) relabel(b.call, t("leave"), "mail");
    else if (absent && service.config.voicemail) relabel(b.call, t("voicemail"), "handset");
    else relabel(b.call, phone && phone.mode !== "chat" ? t("again") : (options.label ?? t("call")), "handset");
    setText(this.availability, open ? "" : this.describeAvailability());
    set(b.call, "class", form ? undefined : "primary");
    b.call.hidden = hopeless || ((!!panel || !b.giveUp.hidden) && !!service.absence("audio"));
    b.videoCall.hidden = hopeless || absent;
    b.chat.hidden = absent || !options.chat;
    b.message.hidden = !takesMessages || open || onlyMessage || !absent;
    this.launcher.hidden = live || panel === "form" || panel === "sent" || (b.call.hidden && b.chat.hidden);
  }

  private describeAvailability(): string {
    const { availability, opens } = this.controller.service;
    // The visitor's own variant of the language decides between 12 and 24 hours.
    const locale = navigator.languages.find((tag) => /^[a-z]{2}-[A-Z]{2}$/.test(tag) && tag.startsWith(this.lang)) ?? this.lang;
    if (opens) return this.t("opens", when(opens, new Date(), locale));
    return availability === "unknown" ? "" : this.t(availability === "busy" ? "allBusy" : availability);
  }

  private describe({ client, mode }: Phone): string {
    const { state, outcome = "ended", retry, queue } = client;
    const sentences: string[] = [];
    const say = (phrase: Phrase, value?: number) => sentences.push(this.t(phrase, value));
    if (state === "idle" || state === "ended" || state === "error") {
      if ((outcome === "unreachable" || outcome === "lost") && !navigator.onLine) say("noNetwork");
      else say(outcome === "ended" && mode === "chat" ? "chatEnded" : outcome);
      if (retry && retry < 120) say("retrySeconds", retry);
      else if (retry) say("retryMinutes", Math.ceil(retry / 60));
    } else if (state === "queued" && queue) {
      say("position", queue.position);
      if (queue.eta !== undefined) say(queue.eta < 60 ? "etaShort" : "eta", Math.round(queue.eta / 60));
    } else if (state === "ringing" && mode === "chat") {
      say("waiting");
    } else {
      say(client.held ? "held" : state === "reconnecting" && !navigator.onLine ? "offline" : state);
    }
    return sentences.join(this.lang === "zh-Hans" ? "" : " ");
  }

  private key(event: KeyboardEvent): void {
    keepTyping(event);
    if (event.isComposing || event.ctrlKey || event.metaKey) return;
    if (event.key === "Escape" && !this.buttons.close.hidden) this.controller.close();
    else if (!this.call.key(event)) return;
    event.preventDefault();
    event.stopPropagation();
  }
}
