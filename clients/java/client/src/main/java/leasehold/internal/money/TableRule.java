package leasehold.internal.money;

/** A table of the approval page. clients/approval/page.toml explains it. */
public record TableRule(String name, String when, String query, String title, String columns) {}
