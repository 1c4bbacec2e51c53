package leasehold.internal.files;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import leasehold.Finding;
import leasehold.internal.files.Catalog.TableColumn;

/** What the report's search finds in the given columns. A report asks only PostgreSQL and MySQL for their columns. */
public record UndeclaredColumns(List<Finding> lines, Set<String> orphans, List<String> partlyRead) {
    /** The map says of each file whether it is used. */
    public static UndeclaredColumns search(DeleterContext context, Map<String, Boolean> files, TableColumn... columns)
            throws Exception {
        try (var search = new ColumnSearch(context)) {
            List<Finding> lines = new ArrayList<>();
            files.forEach(search::addName);
            search.run(List.of(columns), lines::add, progress -> { });
            return new UndeclaredColumns(lines, search.found, search.partlyRead);
        }
    }
}
