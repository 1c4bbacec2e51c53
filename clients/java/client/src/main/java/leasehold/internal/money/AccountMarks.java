package leasehold.internal.money;

/** The marks of a payee's account, as the approval covers it and as it is now. Each is empty without an account. */
record AccountMarks(String approved, String present) {
    /** Tells whether the approval covers the present account, or an operator has accepted it since. */
    boolean isAcceptedFor(TransferRow row) {
        if (present.equals(approved)) {
            return true;
        }
        return present.equals(row.stamp().account()) && !TransferRow.OTHER_ACCOUNT.equals(row.verdict());
    }

    /** A payee who had no account at the approval, and whom the application has held since, may give a first one. */
    boolean isFirstAfterHold(TransferRow row) {
        return row.state() == TransferState.HELD && approved.isEmpty() && !row.hasVerdictOnAccount();
    }

    /** Tells whether an earlier request of the payment was meant for another account. */
    boolean hasChangedSince(TransferRow row) {
        String recorded = row.stamp().account();
        return !present.equals(recorded == null || recorded.isEmpty() ? approved : recorded);
    }
}
