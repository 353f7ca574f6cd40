// Progressive enhancement: every page works without this file. It initialises the design system's components, and
// preserves focus and scroll position when part of a page is refreshed.
import { initAll } from "/static/nhsuk/nhsuk-frontend.min.js";
import "/static/updates.js";

document.body.classList.add("js-enabled", "nhsuk-frontend-supported");
initAll();

// The answer to a form takes the form's address in the history, so that Back and Refresh never send it again.
if (document.body.dataset.formUrl) history.replaceState(null, "", document.body.dataset.formUrl);

// If the session has expired or a service is down when a form is sent, the user returns to its page at "#typed".
const STORAGE_KEY = "typed";
const currentUser = () => document.querySelector(".nhsuk-header__account-item")?.textContent.trim() ?? "";

document.addEventListener("submit", ({ target: form }) => {
  if (form.method !== "post" || !currentUser()) return;
  const fields = [...new FormData(form)].filter(([name, value]) => name !== "csrf" && typeof value === "string");
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ user: currentUser(), to: form.getAttribute("action"), fields }));
});

function restoreForm({ to, fields }) {
  const form = [...document.forms].find((candidate) => candidate.getAttribute("action") === to);
  if (!form) return;
  for (const [name, value] of fields) {
    for (const field of form.querySelectorAll(`[name="${CSS.escape(name)}"]:not([type=hidden])`)) {
      if (field.type === "radio" || field.type === "checkbox") field.checked ||= field.value === value;
      else if (field.tagName !== "BUTTON") field.value = value;
    }
  }
  form.closest("details")?.setAttribute("open", "");
  const note = document.createElement("p");
  note.className = "nhsuk-inset-text";
  note.tabIndex = -1;
  note.textContent = "We saved what you entered. Check it, then submit the form again.";
  form.prepend(note);
  note.focus();
}

if (currentUser() && !document.getElementById("back-to-form")) {
  const saved = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null");
  sessionStorage.removeItem(STORAGE_KEY);
  if (saved && saved.user === currentUser() && location.hash === "#typed") restoreForm(saved);
}

// Selecting a certification ticks its row. Unticking the row restores the suggested certification.
for (const row of document.querySelectorAll("[data-choice]")) {
  const tick = row.querySelector("input[type=checkbox]");
  const choice = row.querySelector("select");
  choice.addEventListener("change", () => {
    tick.checked = choice.value !== "";
  });
  tick.addEventListener("change", () => {
    if (!tick.checked) choice.value = row.querySelector("input[type=hidden]").value;
  });
}

// A long pick list gets a filter. Ticked entries stay visible.
for (const details of document.querySelectorAll("[data-pick-list]")) {
  const list = details.querySelector(".app-pick-list");
  if (list.children.length <= 15) continue;
  const label = Object.assign(document.createElement("label"), { className: "nhsuk-label" });
  const filter = Object.assign(document.createElement("input"), { className: "nhsuk-input", type: "search" });
  label.append(`Filter ${details.dataset.pickList}`, filter);
  list.before(label);
  filter.addEventListener("keydown", (event) => event.key === "Enter" && event.preventDefault());
  filter.addEventListener("input", () => {
    const text = filter.value.trim().toLowerCase();
    for (const item of list.children) {
      item.hidden = !item.textContent.toLowerCase().includes(text) && !item.querySelector("input").checked;
    }
  });
}
