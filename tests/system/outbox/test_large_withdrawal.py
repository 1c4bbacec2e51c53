"""A mistaken deletion of more rows than a forwarder sends ahead. It takes 20,000 cancels, so no sanitizer runs it."""

from withdrawals import check_withdrawal


def test_withdraw__saves_a_full_window_and_the_rows_behind_it(place, app, client):
    check_withdrawal(place, app, client, 22000, has_bundles=True)
