import assert from "node:assert/strict";
import { test } from "node:test";
import { answers, entryProblem, toField } from "./fields";

test("entries are checked", () => {
  for (const [field, values, problem] of [
    ["name*", { name: " " }, "required"], ["name", {}, undefined], ["text", {}, "numberOrText"], ["text", { number: "1" }, undefined],
    ["text", { text: "x".repeat(2001) }, "tooLong"], ["number", { number: "none" }, "invalid"],
    ["number", { number: "+49 (30) 12, after 5" }, undefined], ["email", { email: "a b" }, "invalid"],
  ] as const) {
    assert.equal(entryProblem(toField(field), values), problem, field);
  }
});

test("the answers are the form's own fields that have an entry", () => {
  const values = { name: "Zoë", number: " 12 ", Order: "", text: "a draft" };
  assert.deepEqual(answers(["name", "number", "Order"].map(toField), values), [{ name: "number", value: "12" }]);
});
