package leasehold;

/** The length of a calendar job's periods. */
public enum Every {
    DAY,
    /** From Monday if the first period is named like 2026-W23, and otherwise from the first period's weekday. */
    WEEK,
    MONTH
}
