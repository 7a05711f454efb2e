// Draws a Phone, and turns clicks and keys into its actions.

import type { State } from "./client";
import { adopt, h, icon, type Icon, set, setIcon, setText } from "./dom";
import type { Output, Phone } from "./phone";
import type { Line } from "./store";
import { type Language, type Phrase, translate } from "./strings";
import css from "./widget.css";

type Drawer = "keypad" | "chat" | "devices";

export interface Look {
  lang: Language;
  label?: string;
  video: boolean;
}

function duration(ms: number): string {
  const time = new Date(Math.max(0, ms)).toISOString();
  return time.slice(ms < 3_600_000 ? 14 : 11, 19);
}

export class View implements Output {
  readonly audio = h("audio", { "data-role": "remote", autoplay: "" });
  readonly remoteVideo = h("video", { "data-role": "remote-video", autoplay: "", playsinline: "" });
  readonly selfVideo = h("video", { "data-role": "self-video", autoplay: "", playsinline: "" });
  phone?: Phone;

  private drawer?: Drawer;
  private readonly root: ShadowRoot;
  private readonly avatar = h("div", { class: "avatar" }, icon("handset"));
  private readonly title = h("div", { class: "title" });
  private readonly status = h("div", { "data-role": "status", role: "status", "aria-live": "polite" });
  private readonly timer = h("div", { "data-role": "timer", role: "timer", "aria-live": "off" });
  private readonly stage = h("div", { class: "stage" }, icon("person"), this.remoteVideo, this.selfVideo);
  private readonly notice = h("div", { "data-role": "notice", "aria-live": "polite" });
  private readonly announcer = h("div", { class: "unseen", "aria-live": "polite" });
  private readonly digits = h("div", { class: "digits" });
  private readonly badge = h("b", { "data-role": "unread", "aria-hidden": "true" });
  private readonly log = h("div", { class: "log", role: "log", tabindex: "0" });
  private readonly input = h("input", { "data-role": "chat-input", maxlength: "1000", autocomplete: "off", enterkeyhint: "send" });
  private readonly lines = new Map<Line, HTMLElement>();
  private readonly controls = h("div", { class: "controls" });
  private readonly launcher = h("div", { class: "launcher" });
  private readonly buttons;
  private readonly drawers: Record<Drawer, HTMLElement>;

  constructor(
    private readonly host: HTMLElement,
    private readonly look: Look,
    call: (video: boolean) => void,
  ) {
    const b = (this.buttons = {
      call: this.button("call", "call", "handset", () => call(false)),
      videoCall: this.button("video-call", "videoCall", "camera", () => call(true)),
      mute: this.button("mute", "mute", "microphone", () => this.phone?.toggle("muted")),
      camera: this.button("camera", "camera", "camera", () => this.phone?.toggle("cameraOff")),
      keypad: this.button("keypad", "keypad", "keypad", () => this.toggle("keypad")),
      chat: this.button("chat", "chat", "chat", () => this.toggle("chat")),
      devices: this.button("devices", "devices", "devices", () => this.toggle("devices")),
      hangup: this.button("hangup", "hangup", "handset", () => this.phone?.client.hangUp()),
      send: this.button("send", "send", "send", () => this.send()),
      close: this.button("close", "close", "close", () => this.show()),
      sound: h("button", { type: "button", "data-action": "sound" }, this.t("sound")),
    });
    b.sound.onclick = () => this.phone?.play();
    b.chat.append(this.badge);
    this.controls.append(b.mute, b.camera, b.keypad, b.chat, b.devices, b.hangup);
    this.launcher.append(b.call, ...(look.video ? [b.videoCall] : []));

    const keys = [..."123456789*0#"].map((digit) => {
      const name = digit === "*" ? this.t("star") : digit === "#" ? this.t("hash") : undefined;
      const key = h("button", { type: "button", "data-digit": digit, "aria-label": name }, digit);
      key.onclick = () => this.press(digit);
      return key;
    });
    const drawer = (id: Drawer, ...children: Node[]) => {
      set(b[id], "aria-controls", id);
      return h("div", { id, class: "drawer", role: "group", "aria-label": this.t(id) }, ...children);
    };
    this.drawers = {
      keypad: drawer("keypad", this.digits, ...keys),
      chat: drawer("chat", this.log, h("div", { class: "compose" }, this.input, b.send)),
      devices: drawer("devices"),
    };
    set(this.log, "aria-label", this.t("chat"));
    set(this.log, "data-empty", this.t("noLines"));
    set(this.input, "aria-label", (this.input.placeholder = this.t("message")));
    set(this.selfVideo, "aria-label", this.t("selfView"));
    set(this.remoteVideo, "aria-label", this.t("farView"));
    this.remoteVideo.muted = this.selfVideo.muted = true;

    const card = h(
      "section",
      { lang: look.lang, "aria-label": look.label ?? this.t("title") },
      h("div", { class: "head" }, this.avatar, h("div", { class: "words" }, this.title, this.status), this.timer, b.close),
      this.stage,
      this.notice,
      b.sound,
      ...Object.values(this.drawers),
      this.controls,
      this.launcher,
      this.announcer,
      this.audio,
    );
    card.onkeydown = (event) => this.key(event);
    this.root = host.attachShadow({ mode: "open" });
    adopt(this.root, css);
    this.root.append(card);
    navigator.mediaDevices?.addEventListener("devicechange", () => this.drawer === "devices" && void this.listDevices());
    this.render();
  }

  /** Shows a new call, or only the call button. */
  show(phone?: Phone): void {
    this.phone = phone;
    this.drawer = undefined;
    this.digits.textContent = this.announcer.textContent = this.input.value = "";
    this.render();
  }

  received(line: Line): void {
    if (this.drawer === "chat" || !this.phone) return;
    this.phone.saved.unread++;
    this.announcer.textContent = `${this.t("agent")}: ${line.text}`;
  }

  dtmf(digit: string): void {
    this.host.dispatchEvent(new CustomEvent("bellwether-dtmf", { detail: { digit }, bubbles: true }));
  }

  render(): void {
    const { phone, buttons: b } = this;
    const focused = this.root.activeElement;
    const state = phone?.client.state ?? "idle";
    const over = !!phone?.client.over;
    const live = !!phone && !over;
    const answered = live && !!phone.saved.started;
    const video = live && !!phone.devices.tracks.video;
    const { muted = false, cameraOff = false, unread = 0, chat = [] } = phone?.saved ?? {};
    // The agent's last lines stay readable after the call.
    if (over) this.drawer = chat.length ? "chat" : undefined;

    set(this.host, "data-state", state);
    setIcon(this.avatar, state === "error" ? "alert" : answered ? "person" : "handset");
    setText(this.title, phone ? (phone.client.agentName ?? this.look.label ?? this.t("title")) : "");
    setText(this.status, phone ? this.describe(phone, state) : "");
    const noFarVideo = video && phone.client.noFarVideo;
    let notice = phone?.notice;
    if (!live) notice = undefined;
    else if (phone.soundBlocked) notice = "soundBlocked";
    else if (!phone.devices.tracks.audio) notice = "allowMic";
    else if (noFarVideo && !phone.client.held) notice ??= "noFarVideo";
    setText(this.notice, notice ? this.t(notice) : "");
    this.renderTimer();

    this.stage.hidden = b.camera.hidden = !video;
    this.selfVideo.hidden = cameraOff;
    this.remoteVideo.hidden = noFarVideo;
    this.controls.hidden = !live;
    this.launcher.hidden = live;
    b.close.hidden = !over;
    b.sound.hidden = notice !== "soundBlocked";
    b.keypad.hidden = b.chat.hidden = !answered;
    const label = over ? this.t("again") : (this.look.label ?? this.t("call"));
    setText(b.call.lastChild as Element, label);
    b.call.title = label;
    set(b.mute, "aria-pressed", muted);
    setIcon(b.mute, muted ? "microphoneOff" : "microphone");
    set(b.camera, "aria-pressed", !cameraOff);
    setIcon(b.camera, cameraOff ? "cameraOff" : "camera");
    set(b.send, "aria-disabled", state !== "connected");
    set(b.chat, "aria-label", unread ? this.t("unread", unread) : undefined);
    set(this.badge, "data-count", unread > 9 ? "9+" : String(unread));
    for (const name of ["keypad", "chat", "devices"] as const) {
      this.drawers[name].hidden = this.drawer !== name;
      set(b[name], "aria-expanded", this.drawer === name);
    }
    (this.input.parentNode as HTMLElement).hidden = over;
    this.renderChat(chat);

    // Focus goes to a harmless control, so that a repeated key neither hangs up nor calls again.
    if (focused?.closest("[hidden]")) (live ? b.mute : over ? b.close : b.call).focus({ preventScroll: true });
  }

  renderTimer(): void {
    const started = this.phone?.saved.started;
    setText(this.timer, started ? duration((this.phone?.ended ?? Date.now()) - started) : "");
  }

  private t(phrase: Phrase, value?: number): string {
    return translate(this.look.lang, phrase, value);
  }

  private button(action: string, phrase: Phrase, image: Icon, click: () => void): HTMLButtonElement {
    const label = this.t(phrase);
    const button = h("button", { type: "button", "data-action": action, title: label }, h("i", {}, icon(image)), h("span", {}, label));
    // The second half of a double click would land on the control that took this one's place.
    button.onclick = (event) => (event.detail < 2 || !/call|hangup/.test(action)) && click();
    return button;
  }

  private describe({ client, problem }: Phone, state: State): string {
    const { outcome, retry, queue } = client;
    const sentences: string[] = [];
    const say = (phrase: Phrase, value?: number) => sentences.push(this.t(phrase, value));
    if (state === "idle" || state === "ended" || state === "error") {
      say(problem ?? outcome ?? "ended");
      if (retry && retry < 120) say("retrySeconds", retry);
      else if (retry) say("retryMinutes", Math.ceil(retry / 60));
    } else if (state === "queued" && queue) {
      say("position", queue.position);
      if (queue.eta !== undefined) say(queue.eta < 60 ? "etaShort" : "eta", Math.round(queue.eta / 60));
    } else {
      say(client.held ? "held" : state === "reconnecting" && !navigator.onLine ? "offline" : state);
    }
    return sentences.join(this.look.lang === "en" ? " " : "");
  }

  private renderChat(chat: Line[]): void {
    for (const [line, row] of this.lines) {
      if (chat.includes(line)) continue;
      row.remove();
      this.lines.delete(line);
    }
    for (const line of chat) {
      const known = this.lines.get(line);
      const row = known ?? h("div", { class: line.from }, h("span", { class: "unseen" }, `${this.t(line.from)}: `));
      if (!known) {
        row.append(h("p", { "data-role": "line", "data-from": line.from, dir: "auto" }, line.text));
        this.lines.set(line, this.log.appendChild(row));
      }
      const mark = line.undelivered && !row.querySelector("small");
      if (mark) {
        row.lastElementChild?.setAttribute("data-undelivered", "");
        row.append(h("small", {}, this.t("undelivered")));
      }
      if (mark || !known) this.log.scrollTop = this.log.scrollHeight;
    }
  }

  private toggle(drawer: Drawer): void {
    this.drawer = this.drawer === drawer ? undefined : drawer;
    if (this.drawer === "chat" && this.phone) this.phone.saved.unread = 0;
    this.render();
    this.log.scrollTop = this.log.scrollHeight;
    const focus = () => this.drawer === drawer && this.drawers[drawer].querySelector<HTMLElement>("input,button,select")?.focus();
    if (!this.drawer) this.buttons[drawer].focus();
    else if (drawer === "devices") void this.listDevices().then(focus);
    else focus();
  }

  private async listDevices(): Promise<void> {
    const all = await navigator.mediaDevices.enumerateDevices().catch(() => []);
    const { phone, audio } = this;
    if (!phone) return;
    const focused = this.root.activeElement?.getAttribute("data-device");
    const rows = ([["audio", "audioinput", "microphone"], ["speaker", "audiooutput", "speaker"], ["video", "videoinput", "camera"]] as const).flatMap(
      ([kind, deviceKind, phrase]) => {
        const current = kind === "speaker" ? audio.sinkId : phone.devices.tracks[kind]?.getSettings().deviceId;
        const devices = all.filter((d) => d.kind === deviceKind && d.deviceId);
        if (current === undefined || !devices.length) return [];
        const options = devices.map((d, i) => new Option(d.label || `${this.t(phrase)} ${i + 1}`, d.deviceId, false, d.deviceId === current));
        const select = h("select", { "data-device": kind }, ...options);
        select.onchange = () => void phone.choose(kind, select.value);
        return [h("label", {}, this.t(phrase), select)];
      },
    );
    this.drawers.devices.replaceChildren(...(rows.length ? rows : [this.t("allowMic")]));
    if (focused) this.root.querySelector<HTMLElement>(`[data-device=${focused}]`)?.focus();
  }

  private press(digit: string): void {
    if (this.phone?.client.sendDigit(digit)) this.digits.textContent = ((this.digits.textContent ?? "") + digit).slice(-18);
  }

  private send(): void {
    const text = this.input.value.trim();
    if (text && this.phone?.say(text, this.look.lang)) this.input.value = "";
    this.input.focus();
  }

  private key(event: KeyboardEvent): void {
    const typing = event.target === this.input;
    // The site sees only the host element, and would take typing for its own shortcuts.
    if (typing && event.key !== "Tab") event.stopPropagation();
    if (event.isComposing || event.ctrlKey || event.metaKey) return;
    if (event.key === "Escape" && this.phone?.client.over) this.show();
    else if (event.key === "Escape" && this.drawer) this.toggle(this.drawer);
    else if (event.key === "Enter" && typing) this.send();
    else if (this.drawer === "keypad" && /^[\d*#]$/.test(event.key) && !event.repeat) this.press(event.key);
    else return;
    event.preventDefault();
    event.stopPropagation();
  }
}
