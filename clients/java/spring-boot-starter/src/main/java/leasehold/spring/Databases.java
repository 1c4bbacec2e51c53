package leasehold.spring;

import javax.sql.DataSource;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;

/** Finds the DataSource beans that properties and annotations name. */
final class Databases {
    private static final String NONE = "none";

    private Databases() {}

    /** Null for "none". */
    static DataSource named(ListableBeanFactory beans, String name) {
        if (name.equals(NONE) && !beans.containsBean(name)) {
            return null;
        }
        if (!beans.containsBean(name) || !beans.isTypeMatch(name, DataSource.class)) {
            throw new IllegalStateException("Leasehold needs a DataSource bean named '" + name + "', but there are: "
                    + String.join(", ", beans.getBeanNamesForType(DataSource.class)));
        }
        return poolOf(beans.getBean(name, DataSource.class));
    }

    /** The only or primary one, or null. */
    static DataSource usual(ListableBeanFactory beans) {
        return poolOf(beans.getBeanProvider(DataSource.class).getIfUnique());
    }

    private static DataSource poolOf(DataSource source) {
        return SpringTransactions.HAS_JDBC ? Jdbc.pool(source) : source;
    }

    /** Loaded only if the application has the optional library. */
    private static final class Jdbc {
        /** The client's own statements must not join the application's transaction. */
        static DataSource pool(DataSource source) {
            return source instanceof TransactionAwareDataSourceProxy proxy ? proxy.getTargetDataSource() : source;
        }
    }
}
