package leasehold.internal.jdbc;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.CheckedConnection.Call;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.TimeParameter;

/** The proxies of a connection and its statements, which hand each statement and commit to {@link Commits}. */
public final class Interceptor implements InvocationHandler {
    /** Whether the thread is running the client's own statements, or is below a checked connection. */
    private static final ThreadLocal<Boolean> IS_EXEMPT = ThreadLocal.withInitial(() -> false);
    private static final String START = "(?is)(?:\\s|(?>/\\*.*?\\*/)|--[^\\n]*+)*+";
    private static final Pattern DELETE = Pattern.compile(START + "(?:delete|truncate)\\b");
    private static final Pattern UPDATE = Pattern.compile(START
            + "(?:update|merge|insert(?=.*\\b(?:key|do)\\s+update\\b))"
            + "\\s+(?:(?:low_priority|ignore|only|into)\\s+)*([^\\s(,]+)");
    private static final ClassValue<Class<?>[]> INTERFACES = new ClassValue<>() {
        @Override
        protected Class<?>[] computeValue(Class<?> type) {
            return Stream.<Class<?>>iterate(type, one -> one != null, Class::getSuperclass)
                    .flatMap(Interceptor::publicInterfaces).distinct().toArray(Class<?>[]::new);
        }
    };

    private final Connection target;
    private final Connection proxy;
    private final Commits commits;
    private final Set<String> targets = new HashSet<>();

    private Interceptor(Connection target, Supplier<List<Attempt>> attempts) {
        this.target = target;
        commits = new Commits(target, attempts);
        proxy = (Connection) proxy(target, this);
    }

    public static <E extends Throwable> Connection open(Call<Connection, E> opener, Supplier<List<Attempt>> attempts)
            throws E {
        return IS_EXEMPT.get() ? opener.run() : new Interceptor(exempt(opener), attempts).proxy;
    }

    public static <T, E extends Throwable> T exempt(Call<T, E> call) throws E {
        boolean wasExempt = IS_EXEMPT.get();
        IS_EXEMPT.set(true);
        try {
            return call.run();
        } finally {
            IS_EXEMPT.set(wasExempt);
        }
    }

    /** Whether the connection is intercepted, and its transaction has had no statement but reads. */
    static boolean hasOnlyRead(Connection connection) {
        return commitsOf(connection).filter(Commits::hasOnlyRead).isPresent();
    }

    /** False if the connection is intercepted, and no statement of leased work has written in its transaction. */
    public static boolean mayHaveWritten(Connection connection) {
        return commitsOf(connection).map(Commits::hasWritten).orElse(true);
    }

    /** A number that grows with each statement of leased work that writes. 0 if the connection is not intercepted. */
    public static long countWrites(Connection connection) {
        return commitsOf(connection).map(Commits::countWrites).orElse(0L);
    }

    /** On MySQL, the {@link Targets} of the work's statements so far. None if the connection is not intercepted. */
    public static Set<String> targetsOf(Connection connection) {
        return of(connection).map(own -> Set.copyOf(own.targets)).orElse(Set.of());
    }

    public static boolean isIntercepted(Connection connection) {
        return commitsOf(connection).isPresent();
    }

    /** Null unless the first argument is a statement. */
    private static String textIn(Object[] arguments) {
        return arguments != null && arguments[0] instanceof String sql ? sql : null;
    }

    private static boolean isDelete(String sql) {
        return sql != null && DELETE.matcher(sql).lookingAt();
    }

    /** The table of an UPDATE, MERGE or upsert, or null. */
    private static String tableUpdatedBy(String sql) {
        Matcher update = UPDATE.matcher(sql == null ? "" : sql);
        return update.lookingAt() ? update.group(1) : null;
    }

    private static Optional<Commits> commitsOf(Connection connection) {
        return of(connection).map(own -> own.commits);
    }

    private static Optional<Interceptor> of(Connection connection) {
        return Proxy.isProxyClass(connection.getClass())
                && Proxy.getInvocationHandler(connection) instanceof ByIdentity outer
                && outer.handler instanceof Interceptor own ? Optional.of(own) : Optional.empty();
    }

    @Override
    public Object invoke(Object self, Method method, Object[] arguments) throws Throwable {
        Call<Object, SQLException> call = () -> forward(target, method, arguments);
        String name = method.getName();
        if (name.equals("commit") || name.equals("setAutoCommit") && (Boolean) arguments[0]) {
            return IS_EXEMPT.get() ? commits.end(call) : exempt(() -> commits.commit(call));
        }
        if (name.equals("rollback") && arguments == null) {
            return exempt(() -> commits.end(call));
        }
        Object result = exempt(call);
        if (result instanceof Statement statement) {
            boolean isPrepared = name.startsWith("prepare");
            StatementType type = !isPrepared ? null : IS_EXEMPT.get() ? StatementType.OTHER : typeOf(arguments[0]);
            return proxy(statement, new CheckedStatement(statement, type, textIn(arguments)));
        }
        return result;
    }

    private StatementType typeOf(Object sql) throws SQLException {
        return StatementType.of((String) sql, commits.dialect());
    }

    private final class CheckedStatement implements InvocationHandler {
        private final Statement statement;
        private final boolean isPrepared;
        /** Of the prepared text, or the strongest of a batch's. Null before either. */
        private StatementType type;
        /** Whether the prepared text, or a statement of the batch, is a DELETE or TRUNCATE. */
        private boolean deletes;
        /** The prepared text, or a batch's last update. Null before either. */
        private String text;

        CheckedStatement(Statement statement, StatementType type, String text) {
            this.statement = statement;
            this.type = type;
            this.text = text;
            isPrepared = type != null;
            deletes = isDelete(text);
        }

        @Override
        public Object invoke(Object self, Method method, Object[] arguments) throws SQLException {
            Call<Object, SQLException> call = () -> Interceptor.forward(statement, method, arguments);
            String name = method.getName();
            if (name.equals("getConnection")) {
                return proxy;
            }
            if (name.equals("addBatch") && arguments != null) {
                StatementType added = typeOf(arguments[0]);
                noteTargets(added, textIn(arguments));
                type = type == null || added.compareTo(type) > 0 ? added : type;
                deletes |= isDelete(textIn(arguments));
                text = tableUpdatedBy(textIn(arguments)) != null ? textIn(arguments) : text;
            }
            if (name.equals("setTimestamp") || name.equals("setObject")) {
                noteTime(arguments);
            }
            if (!name.startsWith("execute") || IS_EXEMPT.get()) {
                return call.run();
            }
            String given = textIn(arguments);
            StatementType executed = given != null ? typeOf(given) : type;
            String sql = given != null ? given : text;
            if (sql != null && executed != null && executed.compareTo(StatementType.WRITE) < 0) {
                commits.tell(pacing -> pacing.beforeRead(proxy, sql));
            }
            if (executed != null && (given != null || isPrepared)) {
                noteTargets(executed, sql);
            }
            return executed == null ? call.run()
                    : exempt(() -> commits.execute(statement, executed, pacing -> announce(pacing, given), call));
        }

        private void noteTargets(StatementType executed, String sql) throws SQLException {
            if (executed != StatementType.READ && !IS_EXEMPT.get() && commits.dialect() == Dialect.MYSQL) {
                targets.addAll(Targets.of(sql));
            }
        }

        private void noteTime(Object[] arguments) {
            TimeParameter time = TimeParameter.of(arguments, text);
            if (time != null && !IS_EXEMPT.get()) {
                commits.tell(pacing -> pacing.noteTime(time));
            }
        }

        private void announce(Attempt.Pacing pacing, String given) {
            if (deletes || isDelete(given)) {
                pacing.beforeDelete();
            }
            pacing.beforeWrite(proxy, () -> tableUpdatedBy(given != null ? given : text));
        }
    }

    /** A proxy equals only itself. */
    private record ByIdentity(InvocationHandler handler) implements InvocationHandler {
        @Override
        public Object invoke(Object self, Method method, Object[] arguments) throws Throwable {
            return switch (method.getName()) {
                case "equals" -> self == arguments[0];
                case "hashCode" -> System.identityHashCode(self);
                default -> handler.invoke(self, method, arguments);
            };
        }
    }

    /** It has the target's public interfaces, so that a cast to the driver's own still works. */
    private static Object proxy(Object target, InvocationHandler handler) {
        Class<?> type = target.getClass();
        return Proxy.newProxyInstance(type.getClassLoader(), INTERFACES.get(type), new ByIdentity(handler));
    }

    private static Stream<Class<?>> publicInterfaces(Class<?> type) {
        return Stream.of(type.getInterfaces()).flatMap(one -> Modifier.isPublic(one.getModifiers())
                ? Stream.of(one) : publicInterfaces(one));
    }

    public static Object forward(Object target, Method method, Object[] arguments) throws SQLException {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException thrown) {
            if (thrown.getCause() instanceof RuntimeException error) {
                throw error;
            }
            if (thrown.getCause() instanceof Error error) {
                throw error;
            }
            throw thrown.getCause() instanceof SQLException error ? error : new SQLException(thrown.getCause());
        } catch (IllegalAccessException impossible) {
            throw new IllegalStateException(impossible);
        }
    }
}
