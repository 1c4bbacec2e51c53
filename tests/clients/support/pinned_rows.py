"""Tells whether a pin still keeps an edit out."""

from frameworks import leasehold

SHORT_S = 6


def is_editable(shop, statement):
    try:
        shop.query(statement)
    except Exception as error:
        if not leasehold.RowLeased.find(error):
            raise
        return False
    return True
