package leasehold.spring;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.expression.Expression;
import org.springframework.expression.ExpressionParser;
import org.springframework.expression.ParserContext;
import org.springframework.expression.common.CompositeStringExpression;
import org.springframework.expression.common.LiteralExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;

/** Resolves the properties and expressions in an annotation's attributes, for one call of its method. */
final class Attributes {
    private static final ExpressionParser PARSER = new SpelExpressionParser();

    private final ConfigurableListableBeanFactory beans;
    private final String annotation;
    private final MethodBasedEvaluationContext context;

    Attributes(ConfigurableListableBeanFactory beans, String annotation, Method method, MethodInvocation call) {
        this(beans, annotation, method, call.getThis(), call.getArguments());
    }

    Attributes(ConfigurableListableBeanFactory beans, String annotation, Method method, Object bean,
            Object[] arguments) {
        this.beans = beans;
        this.annotation = annotation;
        context = new MethodBasedEvaluationContext(bean, method, arguments, new DefaultParameterNameDiscoverer());
        context.setBeanResolver(new BeanFactoryResolver(beans));
    }

    /** An argument of the same name takes precedence. */
    Attributes offer(String variable, Object value) {
        if (context.lookupVariable(variable) == null) {
            context.setVariable(variable, value);
        }
        return this;
    }

    Object evaluate(String template) {
        List<Expression> parts = parse(template);
        return parts.size() == 1 ? value(parts.get(0))
                : parts.stream().map(part -> value(part).toString()).collect(Collectors.joining());
    }

    /** Each template gives a name, or a collection or array of them. */
    List<String> names(String[] templates) {
        List<String> names = new ArrayList<>();
        for (Object value : Stream.of(templates).map(this::evaluate).toList()) {
            Iterable<?> some = value instanceof Iterable<?> many ? many
                    : value instanceof Object[] array ? List.of(array) : List.of(value);
            some.forEach(one -> names.add(one.toString()));
        }
        return names;
    }

    /** Passes on a query and its parameters. Arguments are bound, so that they never become SQL. */
    void watch(String template, BiConsumer<String, Object[]> to) {
        var sql = new StringBuilder();
        List<Object> parameters = new ArrayList<>();
        for (Expression part : parse(template)) {
            if (part instanceof LiteralExpression) {
                sql.append(part.getExpressionString());
                continue;
            }
            Object value = value(part);
            Collection<?> values = value instanceof Collection<?> many ? many : List.of(value);
            if (values.isEmpty() && sql.toString().matches("(?is).*\\bNOT\\s+IN\\s*\\(\\s*")) {
                throw new IllegalArgumentException(annotation + ": NOT IN needs values, but "
                        + part.getExpressionString() + " is empty");
            }
            sql.append(values.isEmpty() ? "NULL" : String.join(", ", Collections.nCopies(values.size(), "?")));
            parameters.addAll(values);
        }
        to.accept(sql.toString(), parameters.toArray());
    }

    Duration duration(String text) {
        return DurationStyle.detectAndParse(beans.resolveEmbeddedValue(text));
    }

    DataSource database(String name) {
        return Databases.named(beans, beans.resolveEmbeddedValue(name));
    }

    private List<Expression> parse(String template) {
        var parsed = PARSER.parseExpression(beans.resolveEmbeddedValue(template), ParserContext.TEMPLATE_EXPRESSION);
        return parsed instanceof CompositeStringExpression parts ? List.of(parts.getExpressions()) : List.of(parsed);
    }

    /** SpEL would turn a misspelled argument into empty text, and so lease the wrong name. */
    private Object value(Expression expression) {
        Object value = expression.getValue(context);
        if (value == null) {
            throw new IllegalArgumentException(annotation + ": " + expression.getExpressionString() + " is null");
        }
        return value;
    }
}
