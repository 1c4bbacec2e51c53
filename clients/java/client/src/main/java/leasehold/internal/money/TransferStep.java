package leasehold.internal.money;

/**
 * The next step of an attempt at a transfer: either a call of one of the Sender's functions, or the attempt's end.
 *
 * @param row what the record must say before the step, or null to leave the record as it is. A booking call instead
 *     commits {@link TransferDecision#rowAfterBooking} together with the application's write
 * @param call the function to call, or null at the end
 * @param end the state in which the attempt ends, or null for a call
 * @param mayBeAtBank whether an earlier attempt may have sent this payment
 */
record TransferStep(TransferRow row, Call call, TransferState end, boolean mayBeAtBank) {
    /** Puts the transfer into the outbox again, and leaves the rest to the attempt that follows. */
    static final TransferStep ENQUEUE_AGAIN = endWithoutWriting(TransferState.WAITING);

    /** The functions of a Sender. */
    enum Call { HOLD, FIND, SEND, RECORD, RETURNED }

    static TransferStep call(TransferRow row, Call call) {
        return new TransferStep(row, call, null, false);
    }

    /** Calls the function for a payment that an earlier attempt may have sent. */
    static TransferStep callForRepeat(TransferRow row, Call call) {
        return new TransferStep(row, call, null, true);
    }

    /** Stores the row as it is, and ends the attempt in that state. */
    static TransferStep end(TransferRow row, TransferState state) {
        return new TransferStep(row, null, state, false);
    }

    /** Ends the attempt in that state, and gives the record the same state. */
    static TransferStep recordAs(TransferRow row, TransferState state) {
        return end(row.withState(state), state);
    }

    static TransferStep endWithoutWriting(TransferState state) {
        return end(null, state);
    }

    /** Tells whether the call lets the application book a payment or its return. */
    boolean isBooking() {
        return call == Call.RECORD || call == Call.RETURNED;
    }

    boolean callsBank() {
        return call == Call.FIND || call == Call.SEND;
    }
}
