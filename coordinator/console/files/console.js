// Keeps the pages fresh, and sends what an operator says. Everything that is shown was made by the server.
'use strict';

const FRESH_MS = 5000;   // pages that follow the clock
const PAUSE_MS = 1000;   // between two renewals of the live page
const AGAIN_MS = 5000;   // until a source that was given up is asked for anew
const ANSWER_MS = 15000; // until a coordinator that does not answer counts as unavailable
const SETTLE_MS = 600;   // longer than a key is held before it repeats
const STILL = 'refresh paused while in use';

const $ = id => document.getElementById(id);
const pause = ms => new Promise(done => setTimeout(done, ms));

// A status that says the same again would be read out again.
const say = text => {
  if ($('pulse').textContent !== text)
    $('pulse').textContent = text;
};

// ---- fresh pages ----

let usual = '';       // what is said while the page is as fresh as it can be
let isOwed = false;   // there may be something new that is not drawn yet

// Nobody wants the page to move under his hands.
const isInUse = () => document.querySelector('dialog[open], main details[open]') !== null
  || $('main').contains(document.activeElement) && document.activeElement !== $('main')
  || !getSelection().isCollapsed;

const showButtons = () => document.querySelectorAll('button[data-kind], button.copy').forEach(button => { button.hidden = false; });

// What a proxy answers in the coordinator's place has no such part; a page that says "not found" or "not now" has.
async function fetchMain() {
  const answer = await fetch(location.href, {signal: AbortSignal.timeout(ANSWER_MS)});
  if (answer.status === 401)   // the token was replaced
    location.reload();
  const main = new DOMParser().parseFromString(await answer.text(), 'text/html').querySelector('main[data-fresh]');
  if (main === null)
    throw new Error(`no page, but status ${answer.status}`);
  return main;
}

// What was typed into the filter stays, and so does each scroll position.
function draw(main) {
  const old = $('main'), filters = old.querySelector('form.filters'), [left, top] = [scrollX, scrollY];
  const shifts = [...old.querySelectorAll('section')].map(section => section.scrollLeft);
  if (filters)
    main.querySelector('form.filters')?.replaceWith(filters);
  old.replaceWith(main);
  showButtons();
  main.querySelectorAll('section').forEach((section, index) => { section.scrollLeft = shifts[index] ?? 0; });
  scrollTo(left, top);
}

// A page in use is asked for too, because it must not look well while the coordinator is gone.
async function renew() {
  isOwed = true;
  if (document.hidden)
    return;
  isOwed = false;   // what comes while the answer is on its way is owed anew
  try {
    const main = await fetchMain();
    $('outage').textContent = '';
    if (!isInUse()) {
      draw(main);
      return say(usual);
    }
    say(STILL);
  } catch {
    say('the coordinator is unavailable');
    $('outage').textContent ||= 'The coordinator does not answer. What this page shows is old, and may be wrong.';
  }
  isOwed = true;
}

async function keepFresh(isLive) {
  for (let askedAt = Date.now(); ;) {
    await pause(isLive ? PAUSE_MS : FRESH_MS);
    if (!isLive || isOwed || Date.now() - askedAt > FRESH_MS) {
      askedAt = Date.now();
      await renew();
    }
  }
}

function follow() {
  const source = new EventSource('/api/v1/live');
  const hear = () => { usual = 'live'; isOwed = true; };
  const miss = text => { usual = text; say(text); };
  source.onopen = hear;   // of what was decided while nobody listened, too
  source.onmessage = hear;
  source.addEventListener('gap', hear);
  source.addEventListener('back', hear);
  source.addEventListener('away', () => miss('the database is unavailable'));
  source.onerror = () => {
    miss('disconnected, retrying');
    if (source.readyState === EventSource.CLOSED)   // an answer that was no stream: the browser does not come back by itself
      setTimeout(follow, AGAIN_MS);
  };
}

// ---- an operator's word ----

const consequence = {
  done: name => `${name} will be marked finished. This cannot be undone.`,
  not_done: name => `${name} will be available to the next worker immediately.`,
  extend: (name, minutes) => `${name} will stay held for ${minutes} minutes, then expire.`,
};

let subject = null;      // the case that the dialog is about: kind, lease, fence, what; another object each time it opens, null while it is closed
let step = 'word';       // word → confirm → sent → told
let pressedAt = 0;       // when something was submitted last

function show(next, text = '', isDone = false) {
  step = next;
  const submit = $('resolve').querySelector('[type=submit]');
  $('resolve-word').hidden = next !== 'word';
  $('resolve-said').textContent = text;
  $('resolve-said').classList.toggle('done', isDone);
  submit.hidden = next === 'told';
  submit.disabled = next === 'sent';
  submit.textContent = next === 'word' ? 'Continue' : 'Confirm';
  if (next !== 'word')
    $('resolve-said').focus();   // from where no key presses anything
  $('resolve-back').textContent = {word: 'Cancel', confirm: 'Back', sent: 'Close', told: 'Close'}[next];
}

// Who says so stays; what he said of another case does not.
function clear(form) {
  const actor = form.actor.value;
  form.reset();
  form.actor.value = actor;
  form.token.value = sessionStorage.getItem('token') ?? '';
}

function open(button) {
  subject = {...button.dataset};
  $('resolve-title').textContent = `${subject.kind}/${subject.lease}`.replace(/\p{Cf}/gu, hidden => `\\u{${hidden.codePointAt(0).toString(16)}}`);
  $('resolve-evidence').replaceChildren(button.closest('article').querySelector('dl').cloneNode(true));
  $('resolve-extend').hidden = subject.what === 'lapsed';   // nobody has it, so nobody can go on
  clear($('resolve').querySelector('form'));
  show('word');
  $('resolve').showModal();
}

// An empty field means what it showed at first.
const minutesOf = form => Number(form.minutes.value || form.minutes.defaultValue);

function wordOf(form) {
  const word = {actor: form.actor.value, reason: form.reason.value, verdict: form.verdict.value,
                fence: subject.fence === '' ? null : Number(subject.fence)};
  return word.verdict === 'extend' ? {...word, ttl_ms: minutesOf(form) * 60000} : word;
}

function explain(told) {
  const why = [told.answer?.reason, told.answer?.field, told.answer?.detail].filter(Boolean).join(', ');
  return why ? `${told.message} (${why})` : told.message;
}

async function send(form) {
  const about = subject, token = form.token.value, body = JSON.stringify(wordOf(form));
  const tell = (...words) => { if (subject === about) show('told', ...words); };
  show('sent', 'Sent. Waiting for the result…');
  try {
    const answer = await fetch('/api/v1/resolve?' + new URLSearchParams({kind: about.kind, lease: about.lease}),
      {method: 'POST', headers: {Authorization: 'Bearer ' + token}, body});
    const told = await answer.json();
    if (answer.status === 401)
      sessionStorage.removeItem('token');
    else
      sessionStorage.setItem('token', token);
    tell(answer.ok ? `Result: ${told.answer.event}.` : explain(told), answer.ok);
  } catch {
    tell('The coordinator is unavailable. Check the timeline before you try again.');
  }
}

// The second press of a hasty hand, or of a key that is held, confirms nothing.
function submit(event) {
  const form = event.target, isHasty = event.timeStamp - pressedAt < SETTLE_MS;
  event.preventDefault();
  pressedAt = event.timeStamp;
  if (step === 'confirm' && !isHasty)
    send(form);
  else if (step === 'word')
    show('confirm', `${consequence[form.verdict.value]($('resolve-title').textContent, minutesOf(form))} `
      + `This applies only if its fence is still ${subject.fence || 'none'}. The journal records ${form.actor.value} and the reason.`);
}

function back() {
  if (step === 'confirm')
    show('word');
  else
    $('resolve').close();
}

// The browser gives the focus back to the case's button, and a page that has it stands still.
function leave() {
  subject = null;
  if (step === 'word' || step === 'confirm')
    return;
  $('main').focus({preventScroll: true});
  renew();
}

// The clipboard's API needs HTTPS or localhost. Elsewhere the command is copied from a selection, which stays if that fails too.
async function copy(button) {
  const command = button.previousElementSibling;
  try {
    await navigator.clipboard.writeText(command.textContent);
  } catch {
    getSelection().selectAllChildren(command);
    if (!document.execCommand('copy'))
      return;
    getSelection().removeAllRanges();
  }
  button.textContent = 'Copied';
  $('main').focus({preventScroll: true});
}

document.addEventListener('click', event => {
  if (event.target.matches('button.copy'))
    copy(event.target);
  const button = event.target.closest('button[data-lease]:not([data-action])');
  if (button)
    open(button);
});
if ($('resolve')) {
  $('resolve').querySelector('form').addEventListener('submit', submit);
  $('resolve-back').addEventListener('click', back);
  $('resolve').addEventListener('close', leave);
}
document.addEventListener('visibilitychange', () => { if (isOwed) renew(); });
showButtons();
const isLive = $('main').dataset.fresh === 'live';
if (isLive)
  follow();
keepFresh(isLive);
