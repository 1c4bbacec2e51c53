/* Written by tools/findings/generate.py from findings/transfers.toml. Do not edit. */
const struct transfer_state transfer_states[] = {
    {"undecided", "Undecided, and perhaps paid", BANK_MAYBE},
    {"returned", "Returned, and not paid", BANK_NO},
    {"refused", "Refused, and not paid", BANK_NO},
    {"differs", "Paid, but another amount is due now", BANK_YES},
    {"failed", "Failed, and perhaps paid", BANK_MAYBE},
    {"waiting", "Being sent or recorded", BANK_MAYBE},
    {"held", "Held by the application, and not paid", BANK_NO},
    {"withheld", "Withheld, and not paid", BANK_NO},
    {"dropped", "Dropped", BANK_MAYBE},
    {"sent", "Paid", BANK_YES},
    {"disputed", NULL, BANK_MAYBE},
    {"unsent", NULL, BANK_NO},
    {"begun", NULL, BANK_MAYBE},
    {"denied", NULL, BANK_NO},
    {"confirmed", NULL, BANK_YES},
    {0},
};

const struct transfer_verdict transfer_verdicts[] = {
    {"sent", "sent", "undecided,disputed", "confirmed"},
    {"not_sent", "not-sent", "undecided", "denied"},
    {"paid_elsewhere", "paid-elsewhere", "returned,refused,held,unsent,denied", "confirmed"},
    {"returned", "returned", "sent,confirmed,undecided,begun,disputed", "returned"},
    {0},
};
