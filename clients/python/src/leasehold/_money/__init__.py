"""Money: the release of a sealed period, and the sending of its transfers.

release.py copies the sealed amounts and enqueues one item for each. For each grant of such an item,
transfer_attempt.py reads the transfer's record and carries out what transfer_decision.py decides.
"""
