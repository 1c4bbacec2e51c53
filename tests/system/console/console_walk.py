"""Follows each kind of link of a console, and opens each kind of dialog, in a real browser."""

import urllib.parse

# A kind of link is its page, its place there, its target's path and parameters, and the state that it shows.
LINKS = """return [...document.querySelectorAll('a[href]:not(.skip)')].map(link => [
    link.getAttribute('href'),
    link.closest('header') ? 'menu' : [location.pathname, link.closest('td')?.dataset.name,
      link.getAttribute('class'), link.closest('.group, .card')?.id,
      link.closest('tr')?.querySelector('.word.problem, .word.state, .word.health, .word.event')?.className,
      decodeURIComponent(link.getAttribute('href')).includes('<')].join()])"""
# One script opens them all, because the page may replace its elements between two calls.
BUTTONS_WITHOUT_DIALOG = """
const buttons = new Map([...document.querySelectorAll('button[data-kind]')].map(one => [one.textContent, one]));
return [...buttons].filter(([, button]) => {
  button.click();
  const dialog = document.querySelector('dialog[open]');
  dialog?.close();
  return button.hidden || !dialog?.querySelector('h2').textContent;
}).map(([label]) => label)"""


def walk(browser, console):
    """Fails on an error status, a script error, or a button that opens nothing. Returns the paths and the kinds."""
    waiting, kinds, paths = ["/"], set(), set()
    while waiting:
        path = waiting.pop()
        assert console.ask(path.split("#")[0]).status == 200, path
        browser.open(console.url(path))
        for address, place in browser.run(LINKS):
            target = urllib.parse.urlsplit(address)
            kind = (place, target.path, *urllib.parse.parse_qs(target.query))
            if kind not in kinds and address not in paths:
                waiting.append(address)
                paths.add(address)
            kinds.add(kind)
        assert browser.run(BUTTONS_WITHOUT_DIALOG) == [], path
        assert browser.complaints() == [] and not browser.all("main img, .fault"), path
    return paths, kinds
