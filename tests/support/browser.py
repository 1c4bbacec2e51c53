"""Debian's Chromium, without a screen, driven by its own driver."""
import os
import shutil
import tempfile

from selenium import webdriver
from selenium.common.exceptions import NoSuchElementException, StaleElementReferenceException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from waiting import eventually

QUIET = ("--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server")
WIDE, NARROW = (1280, 900), (400, 800)


class Browser:
    """One window with a profile of its own, thrown away at the end."""

    def __init__(self, folder, has_script=True):
        self.folder = folder
        self.profile = tempfile.mkdtemp(prefix="leasehold-browser-")
        options = webdriver.ChromeOptions()
        options.binary_location = "/usr/bin/chromium"
        for flag in (*QUIET, f"--user-data-dir={self.profile}", *(["--no-sandbox"] if os.geteuid() == 0 else [])):
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        if not has_script:
            options.add_experimental_option("prefs", {"profile.managed_default_content_settings.javascript": 2})
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
        self.driver.set_page_load_timeout(120)
        self.driver.set_script_timeout(120)

    def close(self):
        self.driver.quit()
        shutil.rmtree(self.profile, ignore_errors=True)

    def look(self, size=WIDE, is_dark=False):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": "dark" if is_dark else "light"}]})

    def open(self, url):
        self.driver.get(url)
        return self

    def find(self, selector):
        return self.driver.find_element(By.CSS_SELECTOR, selector)

    def all(self, selector):
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def text(self, selector="body"):
        """What can be seen of it; nothing if it is not there."""
        try:
            return self._read_one_version(lambda: self.find(selector).text)
        except NoSuchElementException:
            return ""

    def texts(self, selector):
        """What can be seen of each match."""
        return self._read_one_version(lambda: [one.text for one in self.all(selector)])

    def _read_one_version(self, read):
        """A page renews itself every few seconds. If that happens during a reading, the new version is read."""
        while True:
            try:
                return read()
            except StaleElementReferenceException:
                continue

    def press_enter_on(self, selector):
        """As a person at the keyboard: once it has the focus, the page stays as it is."""
        self.run("document.querySelector(arguments[0]).focus()", selector)
        self.driver.switch_to.active_element.send_keys(Keys.ENTER)

    def wait_text(self, selector, wanted, limit=60):
        def has_it():
            text = self.text(selector)
            assert wanted in text, text
            return True

        return eventually(has_it, limit, f"{selector} says {wanted!r}", every=0.1)

    def run(self, script, *arguments):
        return self.driver.execute_script(script, *arguments)

    def complaints(self):
        """What the browser has to say about the page: errors of scripts, and what the policy kept out."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["level"] == "SEVERE"]

    def shoot(self, name):
        """The whole page, however long, as a picture in the test's folder."""
        height = self.run("return Math.min(document.documentElement.scrollHeight, 4000)")
        width = self.run("return innerWidth")
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": max(height, 300), "deviceScaleFactor": 1, "mobile": False})
        path = os.path.join(self.folder, f"{name}.png")
        assert self.driver.save_screenshot(path)
        return path
