// The dialog for the actions on a lease, a kind or a filter, and for reading a payload. `renew` comes from console.js.
/* global document, location, renew */

/** @type {Record<string, [string, string]>} Each action's label and effect. */
const ACTIONS = {
  retry: ["Retry", "The work is reopened with fresh attempts and the same payload."],
  cancel: ["Cancel lease", "The lease ends. A holder can commit until its next renewal, and nothing is undone."],
  dismiss: ["Dismiss", "The failure is no longer reported, and a retry of a filter skips it. Nothing is retried."],
  retire: ["Retire", "The run is no longer expected to succeed, until a start says so again."],
  pause: ["Pause", "No new leases of this kind are granted. Current holders continue."],
  resume: ["Resume", "Leases of this kind are granted again."],
  payload: ["Show payload", "Payload and result are the application's data."],
};

const DISMISS_SEEN = "The change or difference on this page counts as settled. First do what the page says about it.";

const dialog = document.getElementById("action");
const form = dialog.querySelector("form");
const submit = form.querySelector("[type=submit]");
/** @param {string} name */
const part = (name) => document.getElementById(`action-${name}`);

/**
 * A new object each time the dialog opens.
 * @type {?{action: string, query: URLSearchParams, isBulk: boolean, shown: object}}
 */
let current = null;

/** @param {"editing" | "sent" | "done"} step @param {string} message @param {string} payload */
function show(step, message = "", payload = "") {
  part("fields").hidden = submit.hidden = step === "done";
  submit.disabled = step !== "editing";
  part("said").textContent = message;
  part("said").classList.toggle("done", step === "done");
  part("payload").textContent = payload;
}

/** Counts the matches and asks for that number to be confirmed. @param {string} message */
async function count(message = "") {
  const opened = current;
  show("sent", "Counting…");
  const reply = await fetch(`/api/v1/matching?${opened.query}`)
    .then((response) => response.json())
    .catch(() => ({ message: "The request failed." }));
  if (current !== opened) return;
  if (!reply.count) return show("done", message || reply.message || "Nothing matches. Dismissed leases are skipped.");
  opened.query.set("count", reply.count);
  const leases = `${reply.count.toLocaleString("en")} ${reply.count === 1 ? "lease" : "leases"}`;
  submit.textContent = `${ACTIONS[opened.action][0].split(" ")[0]} ${leases}`;
  show("editing", message || `This acts on ${reply.more ? `the first ${leases}; more match` : leases}.`);
}

/** @param {DOMStringMap} button */
function titleOf({ kind, lease, state, prefix }) {
  if (state) return `All ${state} leases of ${kind}${prefix ? ` that start with ${prefix}` : ""}`;
  return lease ? `${kind}/${lease}` : kind;
}

/** @param {DOMStringMap} button */
function open({ action, finding, seen, ...subject }) {
  const lease = new URLSearchParams(location.search).get("lease"); // the page's table shortens long names
  if (lease !== null && action !== "pause") subject.lease ??= lease;
  const query = new URLSearchParams(subject);
  current = { action, query, isBulk: query.has("state"), shown: { what: finding, seen } };
  [submit.textContent, part("effect").textContent] = ACTIONS[action];
  if (seen && action === "dismiss") part("effect").textContent = DISMISS_SEEN;
  part("title").textContent = titleOf(subject);
  part("who").hidden = part("who").disabled = action === "payload";
  form.reason.value = "";
  form.token.value = sessionStorage.getItem("token") ?? "";
  show("editing");
  dialog.showModal();
  if (current.isBulk) count();
}

/** @returns {Promise<Parameters<typeof show>>} */
async function send() {
  const { action, query, isBulk, shown } = current;
  const token = form.token.value;
  const body = JSON.stringify({ actor: form.actor.value, reason: form.reason.value, ...shown });
  const response = await fetch(`/api/v1/${action}${isBulk ? "-matching" : ""}?${query}`, {
    headers: { Authorization: `Bearer ${token}` },
    ...(action === "payload" ? {} : { method: "POST", body }),
  });
  const text = await response.text();
  const reply = JSON.parse(text);
  if (!response.ok) return ["editing", [reply.message, reply.answer?.reason, reply.answer?.field].join(" ").trim()];
  sessionStorage.setItem("token", token);
  const notice = reply.notice ? ` ${reply.notice}` : "";
  if (isBulk) {
    const outcomes = Object.entries(reply.outcomes).map(([outcome, number]) => `${number} ${outcome}`);
    const more = reply.more ? " More match." : "";
    const left = action === "dismiss" && reply.outcomes.out_of_step ? " Dismiss a difference on its own page." : "";
    return ["done", `Result: ${outcomes.join(", ") || "nothing matched"}.${more}${left}${notice}`];
  }
  if (action !== "payload") return ["done", `Result: ${reply.answer.event}.${notice}`];
  if (Object.keys(reply[0] ?? {}).length === 0) return ["done", "No payload or result."];
  return ["done", "", text.trim().slice(1, -1).trim()]; // as text, because parsing rounds large numbers
}

form.addEventListener("submit", async (event) => {
  const opened = current;
  event.preventDefault();
  show("sent", "Waiting for the result…");
  const next = await send().catch(() => ["editing", "The request failed. Check the timeline before you try again."]);
  if (current !== opened) return;
  if (opened.isBulk && next[0] === "editing") count(next[1]);
  else show(...next);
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
