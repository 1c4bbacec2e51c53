package leasehold.internal.job.store;

/** The column {@code state} of leasehold_job. Other releases and leasectl read the stored values. */
public interface RowState {
    String stored();

    /** This is the state of the row in which a calendar job keeps what concerns all of its periods. */
    RowState CALENDAR = () -> "calendar";

    enum Period implements RowState {
        WORKING("working"),
        /** The period's output cannot be continued, even if the basis is changed back. */
        MUST_START_OVER("mixed"),
        /** All work is committed and checked, but the coordinator may not know. */
        COMPLETE("complete"),
        FINISHED("finished"),
        /** An operator has declared the period paid elsewhere, or abandoned. */
        CLOSED("closed");

        private final String stored;

        Period(String stored) {
            this.stored = stored;
        }

        @Override
        public String stored() {
            return stored;
        }
    }

    enum Part implements RowState {
        WORKING("working"),
        /** The part's output commits apart from its position. */
        WROTE_APART("loose"),
        /** A chunk committed a part of its work, and then failed. */
        TORN("torn"),
        /** The part has ended, but its last chunk could not compare the whole basis, as in another process. */
        ENDED("ended"),
        /** The part has ended, and its last chunk has compared the basis. */
        DONE("done");

        private final String stored;

        Part(String stored) {
            this.stored = stored;
        }

        @Override
        public String stored() {
            return stored;
        }
    }
}
