"""The story of `./dev example`. It uses only the application's pages and API, and checks the bank and the store."""

import secrets
from decimal import Decimal
from pathlib import Path
from typing import Any

from example_approver import APPROVER, Approver, Page
from example_database import OWNER
from example_shop import FILE_DELAY_S, Shop, request
from story import Teller

PAYING_S = 600


def expect(is_true: object, what: str) -> None:
    if not is_true:
        raise RuntimeError(f"the example expected that {what}")


class Story:
    def __init__(self, shop: Shop, teller: Teller) -> None:
        self.shop, self.teller = shop, teller
        self.approver = Approver(shop)

    def play(self) -> str:
        """Returns the name of the transfer that the bank has refused."""
        sealed = self.settle()
        self.approve(sealed)
        refused = self.pay(sealed)
        self.delete_picture()
        return refused

    def call(self, method: str, path: str, body: bytes | None = None) -> None:
        """Makes a request that must succeed, and shows it."""
        url = self.shop.url + path
        self.teller.tell(f"{self.teller.bold}{method} {url}{self.teller.plain}")
        status, answer = request(method, url, body, "application/octet-stream")
        self.teller.shows(f"{status} {answer.decode(errors='replace')}".rstrip())
        expect(200 <= status < 300, f"{method} {path} succeeds")

    def settle(self) -> Page:
        self.teller.chapter("Last month is settled")
        self.teller.says(
            f"The application's timer calls the job 'royalties'. The job computes each seller's payout for "
            f"{self.shop.month}, checks the result, and seals it. The approver can then read the list."
        )
        page = self.approver.wait_for_list(self.shop.month)
        self.teller.shows(f"{page.url}: {page.number('total'):,} for {page.number('payees'):,} sellers")
        return page

    def approve(self, sealed: Page) -> None:
        self.teller.chapter("A person approves the list")
        expect(not self.shop.payments(), "the bank pays nobody before the approval")
        self.teller.says("The bank has paid nobody yet. The approval names the seal, so it covers only these amounts.")
        self.approver.approve(sealed)
        self.teller.shows(f"Approved by {APPROVER}: {sealed.hidden_fields()['seal']}")

    def refusals(self) -> list[str]:
        found = self.shop.place.ctl_json("stuck")
        return [one["subject"] for one in found if one["problem"] == "transfer_refused"]

    def pay(self, sealed: Page) -> str:
        shop, payees, release = self.shop, int(sealed.number("payees")), "settlement/send-royalties"
        self.teller.chapter("The bank pays")
        self.teller.says(f"The release 'send-royalties' enqueues {payees:,} transfers, and the workers send them.")
        shop.wait_for(lambda: len(shop.payments()) >= payees - 1, "the bank has paid all sellers but one", PAYING_S)
        shop.wait_for(self.refusals, "the refusal is listed")

        def unpaid() -> list[dict[str, Any]]:
            words = ("transfer", "ls", f"{release}/{shop.month}", "--state", "unpaid")
            return list(shop.place.ctl_json(*words, app_database=shop.database.url(OWNER)))

        shop.wait_for(lambda: len(unpaid()) == 1, "only one transfer is unpaid")
        payments, (refused,), owed = shop.payments(), self.refusals(), Decimal(str(unpaid()[0]["amount"]))
        paid = sum(Decimal(str(one["amount"])) for one in payments)
        expect(len(payments) == len({one["reference"] for one in payments}) == payees - 1, "nobody is paid twice")
        expect(paid + owed == sealed.number("total"), "the payments add up to the approved total")
        self.teller.says(
            f"The bank's statement has {len(payments):,} payments of {paid:,} in all. One seller's account is closed, "
            f"so the bank has refused the remaining {owed:,}. The refused transfer waits for an operator."
        )
        self.teller.types(f"transfer count {release}", shop.month)
        self.teller.types("stuck", refused)
        return refused

    def files_with(self, content: bytes) -> list[Path]:
        found = []
        for path in self.shop.files.rglob("*"):
            try:
                found += [path.relative_to(self.shop.files)] * (path.read_bytes() == content)
            except IsADirectoryError, FileNotFoundError:  # a worker may move it meanwhile
                continue
        return found

    def delete_picture(self) -> None:
        self.teller.chapter("A picture is deleted")
        picture = f"a picture {secrets.token_hex(8)}".encode()
        self.call("PUT", "/sellers/1/picture", picture)
        stored = self.files_with(picture)
        expect(len(stored) == 1, "the store has the picture")
        self.teller.says(
            f"The store has the file {stored[0]}. The next request clears the seller's picture, and queues the file in "
            f"the same transaction. The file then waits for {FILE_DELAY_S} seconds; the default is a week."
        )
        self.call("DELETE", "/sellers/1/picture")

        def is_quarantined() -> bool:
            return [path.parts[0] for path in self.files_with(picture)] == [".quarantine"]

        self.shop.wait_for(is_quarantined, "the picture is in the quarantine")
        self.teller.says("A worker has found that no row uses the file, and has moved the file into the quarantine:")
        self.teller.shows(str(self.shop.files / self.files_with(picture)[0]))
