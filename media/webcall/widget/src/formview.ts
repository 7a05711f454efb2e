// Draws the form before a call, or the message form.

import type { Field } from "./api";
import type { Controller } from "./controller";
import { h, link, set, setText } from "./dom";
import { entryProblem, maxLength, type Values } from "./fields";
import type { Translate } from "./strings";

type Control = HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement;

const autocomplete: Values = { name: "name", number: "tel", email: "email" };

export class FormView {
  readonly element = h("form", { novalidate: "" });
  private readonly failure = h("small", { "data-role": "failure", role: "alert" });
  private readonly submit = h("button", { class: "primary" });
  private rows: { field: Field; control: Control; error: HTMLElement }[] = [];
  private kind?: "form" | "message";

  constructor(
    private readonly controller: Controller,
    private readonly t: Translate,
  ) {
    this.element.onsubmit = (event) => {
      event.preventDefault();
      const wrong = this.validate(true);
      if (wrong) wrong.focus();
      else if (this.kind === "form") controller.dial();
      else void controller.sendMessage();
    };
  }

  render(kind?: "form" | "message"): void {
    const { controller, t } = this;
    const { values, mode } = controller;
    const message = kind === "message";
    const delivery = message && controller.delivery;
    const sending = delivery === "sending";
    this.element.hidden = !kind;
    if (kind !== this.kind) {
      this.kind = kind;
      this.rows = [];
      const fields = message ? controller.messageFields : controller.fields;
      this.element.replaceChildren(...(kind ? [...fields.map((field, i) => this.row(field, `error${i}`)), this.failure, this.submit] : []));
    }
    for (const { field, control } of this.rows) {
      const value = values[field.name] ?? "";
      if (field.checkbox) (control as HTMLInputElement).checked = !!value;
      else if (control.value !== value) control.value = value;
      control.toggleAttribute(field.checkbox || field.options ? "disabled" : "readonly", sending);
    }
    set(this.submit, "data-action", message ? "leave" : "submit");
    set(this.submit, "aria-disabled", sending);
    setText(this.submit, t(sending ? "sending" : message ? "send" : mode === "chat" ? "startChat" : mode === "video" ? "videoCall" : "call"));
    setText(this.failure, delivery === "notSent" ? t(delivery) : "");
  }

  private row(field: Field, id: string): HTMLElement {
    const { name, options, checkbox, required } = field;
    const attrs = { name, "aria-describedby": id, "aria-required": required ? "true" : undefined };
    const typed = { ...attrs, dir: "auto", autocomplete: autocomplete[name], inputmode: name === "name" ? undefined : autocomplete[name] };
    let control: Control;
    if (checkbox) control = h("input", { ...attrs, type: "checkbox" });
    else if (options) control = h("select", attrs, ...["", ...options].map((option) => new Option(option, option)));
    else control = h(name === "text" ? "textarea" : "input", typed);
    control.oninput = () => {
      this.controller.enter(name, !checkbox ? control.value : (control as HTMLInputElement).checked ? "yes" : "");
      this.validate(false);
    };
    const phrase = name === "text" ? "message" : (["name", "number", "email", "subject"] as const).find((known) => known === name);
    const label = h("span", {}, field.label ?? (phrase ? this.t(phrase) : name));
    if (required) label.append(h("span", { "aria-hidden": "true" }, "\u00a0*"));
    if (field.link) label.append(" ", link(field.link, this.t("details")));
    const error = h("small", { id });
    this.rows.push({ field, control, error });
    return h("div", {}, checkbox ? h("label", { class: "check" }, control, label) : h("label", {}, label, control), error);
  }

  /** Returns the first wrong control. Without all, it checks only those that were wrong. */
  private validate(all: boolean): Control | undefined {
    let first;
    for (const { field, control, error } of this.rows) {
      const lacksContact = this.kind === "message" && field.name === "number" && this.controller.lacksContact;
      const problem = (all || error.textContent) && (entryProblem(field, this.controller.values) ?? (lacksContact && "numberOrEmail"));
      setText(error, problem ? this.t(problem, maxLength(field.name)) : "");
      set(control, "aria-invalid", !!problem);
      if (problem) first ??= control;
    }
    return first;
  }
}
