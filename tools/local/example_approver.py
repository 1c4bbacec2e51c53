"""A person who logs in to an example application, and uses its approval page without a browser."""

import html
import re
import urllib.error
import urllib.parse
import urllib.request
from decimal import Decimal
from typing import NamedTuple

from example_shop import Shop

APPROVER = "ann"


class Page(NamedTuple):
    status: int
    """It is 0 if nobody listens."""
    url: str
    text: str

    def number(self, element: str) -> Decimal:
        """The only number in the element with that id. A currency may follow it."""
        (digits,) = re.findall(rf'id="{element}">\s*([\d,.]+)(?: [A-Z]+)?\s*<', self.text)
        return Decimal(digits.replace(",", ""))

    def hidden_fields(self) -> dict[str, str]:
        inputs = [dict(re.findall(r'(\w+)="([^"]*)"', tag)) for tag in re.findall(r"<input [^>]*>", self.text)]
        return {field["name"]: html.unescape(field["value"]) for field in inputs if field.get("type") == "hidden"}


class Approver:
    def __init__(self, shop: Shop, name: str = APPROVER, headers: dict[str, str] | None = None) -> None:
        self._shop = shop
        self._name = name
        self._headers = {"Accept": "text/html"} | (headers or {})
        self._http = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())

    def read(self, month: str) -> Page:
        """Logs in if the application asks for that."""
        page = self.open(self._shop.approval_url(month))
        if 'name="password"' in page.text:
            return self.open(page.url, page.hidden_fields() | {"username": self._name, "password": self._shop.password})
        return page

    def wait_for_list(self, month: str) -> Page:
        self._shop.wait_for(lambda: 'id="total"' in self.read(month).text, f"{month} has finished")
        return self.read(month)

    def approve(self, page: Page) -> None:
        answer = self.open(page.url, page.hidden_fields())
        if not re.search(f"Approved by [^<]*{self._name}", answer.text):
            raise RuntimeError(f"the approval at {page.url} has failed with the status {answer.status}")

    def open(self, url: str, form: dict[str, str] | None = None) -> Page:
        body = urllib.parse.urlencode(form).encode() if form else None
        try:
            with self._http.open(urllib.request.Request(url, body, self._headers), timeout=60) as answer:
                return Page(answer.status, answer.url, answer.read().decode())
        except urllib.error.HTTPError as error:
            return Page(error.code, url, error.read().decode())
        except urllib.error.URLError:
            return Page(0, url, "")
