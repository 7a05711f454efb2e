import assert from "node:assert/strict";
import { test } from "node:test";
import { language, phrases, translator, when } from "./strings";

test("every translation has the value of the English text", () => {
  for (const texts of Object.values(phrases)) for (const text of texts) assert.equal(text.includes("{}"), texts[0].includes("{}"), text);
});

test("the first known language is chosen", () => {
  assert.deepEqual([[undefined, "", "it", "FR-ca", "de"], ["zh-CN"], ["est"]].map(language), ["fr", "zh-Hans", "en"]);
});

test("own texts come first, and English last", () => {
  const t = translator("it", { position: "Sei il numero {}." });
  assert.deepEqual([t("position", 2), t("call"), translator("es")("call")], ["Sei il numero 2.", "Call", "Llamar"]);
});

test("the opening time is named by its distance", () => {
  const times = [1, 2, 4, 8].map((day) => when(new Date(2027, 0, day, 9), new Date(2027, 0, 1, 7), "de"));
  assert.deepEqual(times, ["heute 09:00", "morgen 09:00", "Montag 09:00", "8. Jan. 09:00"]);
});
