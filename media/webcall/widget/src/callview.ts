// Draws what a call adds to the card: video, keypad, chat, devices and their controls.

import { ChatView } from "./chatview";
import { button, h, icon, relabel, set, setCount, setIcon } from "./dom";
import type { Output, Phone } from "./phone";
import type { Line } from "./store";
import type { Translate } from "./strings";

type Drawer = "keypad" | "chat" | "devices";

export class CallView implements Output {
  readonly audio = h("audio", { "data-role": "remote", autoplay: "" });
  readonly remoteVideo = h("video", { "data-role": "remote-video", autoplay: "", playsinline: "" });
  readonly selfVideo = h("video", { "data-role": "self-video", autoplay: "", playsinline: "" });
  readonly stage = h("div", { class: "stage" }, icon("person"), this.remoteVideo, this.selfVideo);
  readonly announcer = h("div", { class: "unseen", "aria-live": "polite" });
  readonly controls = h("div", { class: "controls" });
  readonly drawers: Record<Drawer, HTMLElement>;
  readonly chat: ChatView;
  readonly buttons;

  private phone?: Phone;
  private drawer?: Drawer;
  private readonly digits = h("div", { class: "digits" });
  private readonly badge = h("b", { "data-role": "unread", "aria-hidden": "true" });

  constructor(
    private readonly root: ShadowRoot,
    readonly lang: string,
    private readonly t: Translate,
  ) {
    const opener = (drawer: Drawer) => button(drawer, t(drawer), drawer, () => this.toggle(drawer));
    const b = (this.buttons = {
      mute: button("mute", t("mute"), "microphone", () => this.phone?.toggle("muted")),
      camera: button("camera", t("camera"), "camera", () => this.phone?.toggle("cameraOff")),
      keypad: opener("keypad"),
      chat: opener("chat"),
      devices: opener("devices"),
      hangup: button("hangup", t("hangup"), "handset", () => this.phone?.client.hangUp()),
    });
    b.chat.append(this.badge);
    this.controls.append(...Object.values(b));
    this.chat = new ChatView(t, (text) => !!this.phone?.say(text));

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
      chat: drawer("chat", this.chat.log, this.chat.compose),
      devices: drawer("devices"),
    };
    set(this.selfVideo, "aria-label", t("selfView"));
    set(this.remoteVideo, "aria-label", t("farView"));
    this.remoteVideo.muted = this.selfVideo.muted = true;
  }

  received(line: Line): void {
    if (!this.drawers.chat.hidden || !this.phone) return;
    this.phone.saved.unread++;
    this.announcer.textContent = `${this.t("agent")}: ${line.text}`;
  }

  devicesChanged(): void {
    if (this.drawer === "devices") void this.listDevices();
  }

  render(phone?: Phone): void {
    if (phone !== this.phone) {
      this.phone = phone;
      this.drawer = undefined;
      this.digits.textContent = this.announcer.textContent = this.chat.input.value = "";
    }
    const { buttons: b, t } = this;
    const { muted = false, cameraOff = false, chat = [], started, minimized } = phone?.saved ?? {};
    const live = !!phone && !phone.client.over;
    const textOnly = phone?.mode === "chat";
    const video = live && !!phone.devices.tracks.video;
    b.mute.hidden = b.devices.hidden = textOnly;
    b.camera.hidden = !video;
    b.chat.hidden = textOnly || !started;
    b.keypad.hidden = textOnly || !(started || phone?.client.earlyMedia);
    // The agent's last lines stay readable after the call.
    if (!live) this.drawer = chat.length ? "chat" : undefined;
    else if (textOnly) this.drawer = "chat";
    else if (this.drawer && b[this.drawer].hidden) this.drawer = undefined;

    for (const name of ["keypad", "chat", "devices"] as const) {
      this.drawers[name].hidden = this.drawer !== name || !!minimized;
      set(b[name], "aria-expanded", this.drawer === name);
    }
    this.chat.compose.hidden = !live;
    this.chat.render(chat);
    if (phone && !this.drawers.chat.hidden) phone.saved.unread = 0;
    const unread = phone?.saved.unread ?? 0;
    set(b.chat, "aria-label", unread ? t("unread", unread) : undefined);
    setCount(this.badge, unread);

    this.stage.hidden = !video || !!minimized;
    this.selfVideo.hidden = cameraOff;
    this.remoteVideo.hidden = !!phone?.client.noFarVideo;
    this.controls.hidden = !live || !!minimized;
    relabel(b.hangup, t(textOnly ? "endChat" : "hangup"), "handset");
    set(b.mute, "aria-pressed", muted);
    setIcon(b.mute, muted ? "microphoneOff" : "microphone");
    set(b.camera, "aria-pressed", !cameraOff);
    setIcon(b.camera, cameraOff ? "cameraOff" : "camera");
  }

  /** Returns whether the key had a meaning. */
  key({ key, target, repeat }: KeyboardEvent): boolean {
    const { drawer } = this;
    if (!drawer || this.controls.hidden) return false;
    if (key === "Escape" && !this.buttons[drawer].hidden) this.toggle(drawer);
    else if (key === "Enter" && target === this.chat.input) this.chat.send();
    else if (drawer === "keypad" && /^[\d*#]$/.test(key) && !repeat) this.press(key);
    else return false;
    return true;
  }

  private toggle(drawer: Drawer): void {
    this.drawer = this.drawer === drawer ? undefined : drawer;
    this.render(this.phone);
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
}
