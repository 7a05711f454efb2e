// Draws the lines of a chat, and the field for the next.

import { button, h, link, set, setText } from "./dom";
import { splitLinks } from "./links";
import type { Line } from "./store";
import type { Translate } from "./strings";

export class ChatView {
  readonly log = h("div", { class: "log", role: "log", tabindex: "0" });
  readonly input = h("input", { "data-role": "chat-input", maxlength: "1000", autocomplete: "off", enterkeyhint: "send" });
  readonly compose: HTMLElement;
  private readonly rows = new Map<Line, { row: HTMLElement; bubble: HTMLElement; mark: HTMLElement }>();

  /** say returns whether it has taken the line. */
  constructor(
    private readonly t: Translate,
    private readonly say: (text: string) => boolean,
  ) {
    this.compose = h("div", { class: "compose" }, this.input, button("send", t("send"), "send", () => this.send()));
    // Also when the log is shown, or a phone's keyboard shrinks it.
    new ResizeObserver(() => this.scroll()).observe(this.log);
    set(this.log, "aria-label", t("chat"));
    set(this.log, "data-empty", t("noLines"));
    set(this.input, "aria-label", (this.input.placeholder = t("message")));
  }

  get typed(): string {
    return this.input.value.trim();
  }

  send(): void {
    if (this.typed && this.say(this.typed)) this.input.value = "";
    this.input.focus();
  }

  render(chat: Line[]): void {
    for (const [line, { row }] of this.rows) {
      if (chat.includes(line)) continue;
      row.remove();
      this.rows.delete(line);
    }
    for (const line of chat) {
      const known = this.rows.get(line);
      const { bubble, mark } = known ?? this.add(line);
      const words = line.undelivered ? this.t("undelivered") : line.pending ? this.t("pending") : "";
      if (known && mark.textContent === words) continue;
      bubble.toggleAttribute("data-undelivered", !!line.undelivered);
      setText(mark, words);
      this.scroll();
    }
  }

  private scroll(): void {
    this.log.scrollTop = this.log.scrollHeight;
  }

  private add(line: Line) {
    const content = splitLinks(line.text).map((part, i) => (i % 2 ? link(part, part) : part));
    const bubble = h("p", { "data-role": "line", "data-from": line.from, dir: "auto" }, ...content);
    const mark = h("small");
    const row = h("div", { class: line.from }, h("span", { class: "unseen" }, `${this.t(line.from)}: `), bubble, mark);
    this.log.append(row);
    this.rows.set(line, { row, bubble, mark });
    return { bubble, mark };
  }
}
