// The dialog for retry, cancel, pause, resume and reading a payload. `renew` comes from console.js.
/* global document, location, renew, sessionStorage */

/** @type {Record<string, [string, string]>} Each action's label and effect. */
const ACTIONS = {
  retry: ["Retry", "The work is reopened with fresh attempts and the same payload."],
  cancel: ["Cancel lease", "The lease ends and its holder becomes stale. Effects already made are not undone."],
  pause: ["Pause", "No new leases of this kind are granted. Current holders continue."],
  resume: ["Resume", "Leases of this kind are granted again."],
  payload: ["Show payload", "Payload and result are visible only with the console token."],
};

const dialog = document.getElementById("action");
const form = dialog.querySelector("form");
const submit = form.querySelector("[type=submit]");
/** @param {string} name */
const part = (name) => document.getElementById(`action-${name}`);

/** @type {?{action: string, query: URLSearchParams}} A new object each time the dialog opens. */
let current = null;

/** @param {"editing" | "sent" | "done"} step @param {string} message @param {string} payload */
function show(step, message = "", payload = "") {
  part("fields").hidden = submit.hidden = step === "done";
  submit.disabled = step !== "editing";
  part("said").textContent = message;
  part("said").classList.toggle("done", step === "done");
  part("payload").textContent = payload;
}

/** @param {DOMStringMap} button */
function open({ action, kind }) {
  const lease = new URLSearchParams(location.search).get("lease"); // the page's table shortens long names
  current = { action, query: new URLSearchParams(lease === null ? { kind } : { kind, lease }) };
  [submit.textContent, part("effect").textContent] = ACTIONS[action];
  part("title").textContent = lease === null ? kind : document.querySelector("h1").textContent;
  part("who").hidden = part("who").disabled = action === "payload";
  form.reason.value = "";
  form.token.value = sessionStorage.getItem("token") ?? "";
  show("editing");
  dialog.showModal();
}

/** @returns {Promise<Parameters<typeof show>>} */
async function send() {
  const { action, query } = current;
  const token = form.token.value;
  const body = JSON.stringify({ actor: form.actor.value, reason: form.reason.value });
  const response = await fetch(`/api/v1/${action}?${query}`, {
    headers: { Authorization: `Bearer ${token}` },
    ...(action === "payload" ? {} : { method: "POST", body }),
  });
  const text = await response.text();
  const reply = JSON.parse(text);
  if (!response.ok) return ["editing", [reply.message, reply.answer?.reason, reply.answer?.field].join(" ").trim()];
  sessionStorage.setItem("token", token);
  if (action !== "payload") return ["done", `Result: ${reply.answer.event}.`];
  if (Object.keys(reply[0] ?? {}).length === 0) return ["done", "No payload or result."];
  return ["done", "", text.trim().slice(1, -1).trim()]; // as text, because parsing rounds large numbers
}

form.addEventListener("submit", async (event) => {
  const opened = current;
  event.preventDefault();
  show("sent", "Waiting for the result…");
  const next = await send().catch(() => ["editing", "The request failed. Check the timeline before you try again."]);
  if (current === opened) show(...next);
});
part("close").addEventListener("click", () => dialog.close());
dialog.addEventListener("close", () => {
  document.getElementById("main").focus({ preventScroll: true });
  renew();
});
document.addEventListener("click", (event) => {
  const button = event.target.closest("button[data-action]");
  if (button) open(button.dataset);
});
