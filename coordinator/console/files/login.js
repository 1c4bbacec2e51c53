// Logs in with the form, or with a link that ends in #token=TOKEN. A browser sends no server that part of an address.
/* global document, history, location, window */

const form = document.getElementById("login");

/** The page that was asked for then loads, and its dialogs have the token. @param {string} token */
async function logIn(token) {
  const said = document.getElementById("login-said");
  const request = { method: "POST", body: `token=${token}`, redirect: "manual" };
  const answer = await fetch("/login", request).catch(() => null);
  if (answer?.type === "opaqueredirect") {
    sessionStorage.setItem("token", token);
    location.reload();
  } else if (said) {
    said.textContent = answer?.status === 401 ? "That is not the console's token." : "The coordinator is unavailable.";
  }
}

function takeTokenFromLink() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (token === null) return;
  history.replaceState(null, "", location.pathname + location.search);
  logIn(token);
}

form?.addEventListener("submit", (event) => {
  event.preventDefault();
  logIn(form.token.value);
});
window.addEventListener("hashchange", takeTokenFromLink);
takeTokenFromLink();
