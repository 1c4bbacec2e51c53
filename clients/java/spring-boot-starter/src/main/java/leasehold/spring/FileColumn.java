package leasehold.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import leasehold.internal.jdbc.Dialect;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.EmbeddableMappingType;
import org.hibernate.metamodel.mapping.EmbeddableValuedModelPart;
import org.hibernate.metamodel.mapping.ManagedMappingType;
import org.hibernate.metamodel.mapping.PluralAttributeMapping;
import org.hibernate.metamodel.mapping.SelectableMapping;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.persister.entity.UnionSubclassEntityPersister;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringValueResolver;

/**
 * An attribute with {@link StoredFile}, as Hibernate maps it.
 *
 * @param reader finds its value in the state of an entity
 */
record FileColumn(String kind, Duration delay, String table, String column, Function<Object, Object> reader) {
    /** MySQL's errors for a key that an older column could not even hold. */
    private static final List<Integer> NOT_IN_CHARSET = List.of(1267, 1270, 1271, 3988);

    static List<FileColumn> allOf(EntityPersister entity, StringValueResolver properties) {
        List<FileColumn> found = new ArrayList<>();
        entity.forEachAttributeMapping(attribute -> {
            int position = attribute.getStateArrayPosition();
            add(attribute, state -> ((Object[]) state)[position], properties, found);
        });
        if (entity.getIdentifierMapping() instanceof AttributeMapping id) {
            refuse(allIn(id, properties), id, "an id");
        }
        if (entity instanceof UnionSubclassEntityPersister) { // an inherited attribute names its superclass's table
            String own = entity.getMappedTableDetails().getTableName();
            return found.stream().filter(any -> !entity.isAbstract())
                    .map(one -> new FileColumn(one.kind, one.delay, own, one.column, one.reader)).toList();
        }
        return found;
    }

    /** Null if it is blank, or the state is unknown. */
    String keyIn(Object[] state) {
        return state != null && reader.apply(state) instanceof String key && !key.isEmpty() ? key : null;
    }

    /** Plain SQL, because filters and soft deletion hide rows whose files must stay. */
    List<String> findAmong(Connection connection, List<String> keys) throws SQLException {
        String marks = String.join(", ", Collections.nCopies(keys.size(), "?"));
        String sql = "SELECT t." + column + " FROM " + table + " t WHERE t." + column + " IN (" + marks + ")";
        try {
            return Dialect.query(connection, sql, keys.toArray()).stream().map(row -> row.get(0)).toList();
        } catch (SQLException error) {
            if (!NOT_IN_CHARSET.contains(error.getErrorCode())) {
                throw error;
            }
        }
        List<String> found = new ArrayList<>();
        for (String key : keys.size() > 1 ? keys : List.<String>of()) {
            found.addAll(findAmong(connection, List.of(key)));
        }
        return found;
    }

    private static List<FileColumn> allIn(AttributeMapping attribute, StringValueResolver properties) {
        List<FileColumn> found = new ArrayList<>();
        add(attribute, Function.identity(), properties, found);
        return found;
    }

    private static void add(AttributeMapping attribute, Function<Object, Object> reader,
            StringValueResolver properties, List<FileColumn> found) {
        StoredFile marked = annotationOf(attribute);
        if (marked != null) {
            if (!(attribute instanceof SelectableMapping column) || column.isFormula()
                    || attribute.getJavaType().getJavaTypeClass() != String.class
                    || column.getJdbcMapping().getValueConverter() != null) {
                throw new IllegalStateException(
                        "@StoredFile needs a String column without a converter: " + attribute.getNavigableRole());
            }
            found.add(new FileColumn(properties.resolveStringValue(marked.kind()),
                    DurationStyle.detectAndParse(properties.resolveStringValue(marked.delay())),
                    column.getContainingTableExpression(), column.getSelectionExpression(), reader));
        } else if (attribute instanceof EmbeddableValuedModelPart embedded) {
            EmbeddableMappingType type = embedded.getEmbeddableTypeDescriptor();
            for (AttributeMapping part : partsOf(type)) {
                int position = part.getStateArrayPosition();
                add(part, reader.andThen(whole -> whole == null ? null : type.getValues(whole)[position]), properties,
                        found);
            }
        } else if (attribute instanceof PluralAttributeMapping many
                && many.getElementDescriptor() instanceof EmbeddableValuedModelPart element) {
            partsOf(element.getEmbeddableTypeDescriptor())
                    .forEach(part -> refuse(allIn(part, properties), attribute, "an @ElementCollection"));
        }
    }

    private static List<AttributeMapping> partsOf(ManagedMappingType type) {
        List<AttributeMapping> parts = new ArrayList<>();
        type.forEachAttributeMapping(part -> parts.add(part));
        return parts;
    }

    private static void refuse(List<FileColumn> found, AttributeMapping attribute, String place) {
        if (!found.isEmpty()) {
            throw new IllegalStateException("@StoredFile cannot be in " + place + "; use Outbox and a Deleter for "
                    + attribute.getNavigableRole());
        }
    }

    /** It may be on the field although Hibernate uses the getter, or the other way round. */
    private static StoredFile annotationOf(AttributeMapping attribute) {
        Member member = attribute.getPropertyAccess() == null ? null
                : attribute.getPropertyAccess().getGetter().getMember();
        if (member == null) {
            return null;
        }
        String name = attribute.getAttributeName();
        Field field = ReflectionUtils.findField(member.getDeclaringClass(), name);
        AnnotatedElement getter = ReflectionUtils.findMethod(member.getDeclaringClass(),
                "get" + Character.toUpperCase(name.charAt(0)) + name.substring(1));
        StoredFile onField = field == null ? null : field.getAnnotation(StoredFile.class);
        return onField != null || getter == null ? onField : getter.getAnnotation(StoredFile.class);
    }
}
