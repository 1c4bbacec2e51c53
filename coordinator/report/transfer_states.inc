/* Written by tools/findings/generate.py from findings/transfers.toml. Do not edit. */
const struct transfer_state transfer_states[] = {
    {"undecided", "Undecided, and perhaps paid", BANK_MAYBE, "The bank may or may not have paid, and an operator must decide"},
    {"returned", "Returned, and not paid", BANK_NO, "The bank has returned the money. Only an operator's retry sends it again"},
    {"refused", "Refused, and not paid", BANK_NO, "The bank has refused it or has not made it, its amount is negative, its account has changed, or a redo, a restore or an adoption has left it to an operator. Nothing was paid"},
    {"failed", "Failed, and perhaps paid", BANK_MAYBE, "Its item died of something else, such as workers that crashed. Retry it"},
    {"waiting", "Being sent or recorded", BANK_MAYBE, "It is in the outbox, or in progress"},
    {"held", "Held by the application, and not paid", BANK_NO, "The application holds it back. It goes by itself once the hold is cleared"},
    {"withheld", "Withheld, and not paid", BANK_NO, "Its period is being redone, or was closed. The period's next release sends it"},
    {"dropped", "Dropped", BANK_MAYBE, "An operator has dismissed or cancelled it, and only a retry sends it. Or the application has cancelled it"},
    {"sent", "Paid", BANK_YES, "The bank has it or it was paid elsewhere, and your record function has committed"},
    {"disputed", NULL, BANK_MAYBE, "A notice of its return has another id than the payment. No retry sends it until an operator has asked the bank"},
    {"unsent", NULL, BANK_NO, "An attempt has ended before the bank got the transfer"},
    {"begun", NULL, BANK_MAYBE, "A worker is calling the bank, or has lost the answer. This is committed before the call"},
    {"denied", NULL, BANK_NO, "Version 0.9.0 or an earlier one has recorded `--not-sent`, after which a worker sends it"},
    {"confirmed", NULL, BANK_YES, "The bank has it or it was paid elsewhere, and your record function has not committed yet"},
    {0},
};

const struct transfer_verdict transfer_verdicts[] = {
    {"sent", "sent", "undecided,disputed", "confirmed"},
    {"not_sent", "not-sent", "undecided", "refused"},
    {"paid_elsewhere", "paid-elsewhere", "returned,refused,held,unsent,denied", "confirmed"},
    {"new_account", "new-account", "refused", "refused"},
    {"returned", "returned", "sent,confirmed,undecided,begun,disputed", "returned"},
    {0},
};
