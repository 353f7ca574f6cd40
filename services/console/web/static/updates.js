// Keeps the pages that update themselves (the macro `updates`) from disturbing their reader, and announces progress.
import { initButtons } from "/static/nhsuk/nhsuk-frontend.min.js";

const CONTROLS = "a[href], button, summary, [tabindex]";

// A screen reader follows only a live region that stays in the page.
const announcer = Object.assign(document.createElement("div"), { className: "nhsuk-u-visually-hidden", id: "announcer" });
announcer.setAttribute("aria-live", "polite");
document.body.append(announcer);

const readText = (selector) => document.querySelector(selector)?.textContent.trim() ?? "";
const identify = (control) => `${control.tagName} ${control.getAttribute("href") ?? control.textContent}`;
// Replacing a form would lose what was typed, and could change what the user is about to approve.
const isFormInUse = (region) => region.querySelector("form[data-edited], form:focus-within");

let lastResponse = "";
let before = null;

document.addEventListener("input", ({ target }) => target.form?.setAttribute("data-edited", ""));

document.addEventListener("htmx:beforeSwap", ({ detail }) => {
  // The result can change anything on the page, such as the actions that it offers.
  const hasResult = detail.shouldSwap && !detail.serverResponse.includes(" hx-get=");
  const main = document.getElementById("maincontent");
  if (hasResult) document.getElementById("done")?.remove();
  if (hasResult && !isFormInUse(main)) Object.assign(detail, { target: main, selectOverride: "#maincontent" });
  const region = detail.target;
  if (isFormInUse(region) || detail.serverResponse === lastResponse) detail.shouldSwap = false;
  if (!detail.shouldSwap) return;
  lastResponse = detail.serverResponse;
  before = {
    id: region.id,
    progress: readText("[data-progress]"),
    focus: region.contains(document.activeElement) ? identify(document.activeElement) : "",
    opened: [...region.querySelectorAll("details[open] > summary")].map(identify),
  };
});

document.addEventListener("htmx:afterSwap", () => {
  const region = document.getElementById(before?.id);
  if (!region) return;
  const controls = [...region.querySelectorAll(CONTROLS)];
  for (const control of controls) {
    if (before.opened.includes(identify(control))) control.parentElement.open = true;
  }
  if (before.focus && document.activeElement === document.body) {
    const same = controls.find((control) => identify(control) === before.focus);
    if (!same) region.tabIndex = -1;
    (same ?? region).focus({ preventScroll: true });
  }
  initButtons({ scope: region });
  const progress = readText("[data-progress]");
  if (progress !== before.progress) {
    announcer.textContent = progress || `This page now shows the result. ${readText("[data-result]")}`;
  }
  before = null;
});
