"""The site that `./dev docs` builds: it has no broken link, and a reader finds pages by its sidebar and its search."""

import runpy

import pytest

from browser import NARROW, Browser
from pages import ROOT
from waiting import eventually

pytestmark = pytest.mark.needs("browser")

BUILDER = runpy.run_path(ROOT / "tools/site/build.py")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """The build fails on a broken link, and on a page that the sidebar lacks."""
    folder = tmp_path_factory.mktemp("site")
    BUILDER["build"](folder)
    return folder.as_uri()


@pytest.fixture
def browser(folder):
    opened = Browser(folder)
    opened.look()
    yield opened
    opened.close()


def test_link_check__finds_a_missing_page_image_and_anchor(tmp_path):
    links = '<a href="b.html#here"></a><a href="b.html#gone"></a><a href="c.html"></a><img src="d.png">'
    (tmp_path / "a.html").write_text(links + '<a href="https://example.org/e.html"></a>')
    (tmp_path / "b.html").write_text('<h1 id="here"></h1>')
    assert BUILDER["broken_links"](tmp_path) == ["a.html: b.html#gone", "a.html: c.html", "a.html: d.png"]


def test_sidebar__has_the_manual_in_a_readers_order(site, browser):
    browser.open(f"{site}/index.html").shoot("home")
    captions = [one.get_attribute("textContent") for one in browser.all(".sidebar-tree .caption")]
    assert captions == ["Start", "Concepts", "Tasks", "Operating", "Reference", "Development"]
    browser.find('.sidebar-tree a[href$="services.html"]').click()
    browser.wait_text("h1", "Producers and consumers")
    assert browser.complaints() == []
    browser.look(NARROW, is_dark=True)
    browser.shoot("narrow")
    assert browser.run("return document.documentElement.scrollWidth") <= NARROW[0]


def test_warnings_stand_out_and_diagrams_load(site, browser):
    browser.open(f"{site}/docs/files/cleanup.html").shoot("files")
    assert any("refer to an existing file" in one.text for one in browser.all("p.loss"))
    assert browser.run("return document.querySelector('article img[src$=\".svg\"]').naturalWidth") > 0
    assert "{." not in browser.find("article").text


def test_search__finds_a_page_and_a_class(site, browser):
    for word, page in (("quarantine", "files/cleanup.html"), ("Calendar", "python-api.html#leasehold.Calendar")):
        browser.open(f"{site}/search.html?q={word}")
        eventually(lambda page=page: browser.all(f'#search-results a[href*="{page}"]'), 60, f"{word} is found")


def test_references__have_the_public_names(site, browser):
    browser.open(f"{site}/docs/reference/python-api.html")
    for name in ("Client.settle", "Chunk.period", "Lease.fence", "django.register", "testing.Kit"):
        assert browser.all(f'[id="leasehold.{name}"]'), name
    link = browser.open(f"{site}/docs/reference/java-api.html").find('a[href*="javadoc/leasehold-client/"]')
    browser.open(link.get_attribute("href"))  # a click would race with the theme's smooth scrolling
    browser.wait_text("body", "leasehold.annotation")
    browser.find('a[href="leasehold/package-summary.html"]').click()
    browser.wait_text("body", "JobCalendar")
