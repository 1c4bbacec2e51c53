package leasehold.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.hibernate.metamodel.mapping.AttributeMapping;
import org.hibernate.metamodel.mapping.EmbeddableMappingType;
import org.hibernate.metamodel.mapping.EmbeddableValuedModelPart;
import org.hibernate.metamodel.mapping.ManagedMappingType;
import org.hibernate.metamodel.mapping.ModelPart;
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
 * @param role Hibernate's name for its {@code @ElementCollection}, or null
 * @param reader finds its value in the state of an entity, or in an element of the collection
 */
record FileColumn(String kind, Duration delay, String table, String column, String role,
        Function<Object, Object> reader) {
    static List<FileColumn> allOf(EntityPersister entity, StringValueResolver properties) {
        List<FileColumn> found = new ArrayList<>();
        entity.forEachAttributeMapping(attribute -> {
            int position = attribute.getStateArrayPosition();
            add(attribute, null, state -> ((Object[]) state)[position], properties, found);
        });
        if (entity.getIdentifierMapping() instanceof AttributeMapping id) {
            List<FileColumn> inId = new ArrayList<>();
            add(id, null, Function.identity(), properties, inId);
            if (!inId.isEmpty()) {
                throw new IllegalStateException(
                        "@StoredFile cannot be in an id; use Outbox and a Deleter for " + id.getNavigableRole());
            }
        }
        if (!(entity instanceof UnionSubclassEntityPersister)) {
            return found;
        }
        if (entity.isAbstract()) {
            return List.of();
        }
        String ownTable = entity.getMappedTableDetails().getTableName();
        return found.stream().map(marked -> marked.inheritedBy(ownTable)).toList();
    }

    /** With a table for each class, Hibernate gives an inherited attribute the table of its superclass. */
    private FileColumn inheritedBy(String ownTable) {
        return role != null ? this : new FileColumn(kind, delay, ownTable, column, null, reader);
    }

    /** Returns the attribute's values that are not empty. */
    Set<String> valuesIn(Collection<?> states) {
        Set<String> values = new HashSet<>();
        for (Object state : states) {
            if (reader.apply(state) instanceof String value && !value.isEmpty()) {
                values.add(value);
            }
        }
        return values;
    }

    private static void add(AttributeMapping attribute, String role, Function<Object, Object> reader,
            StringValueResolver properties, List<FileColumn> found) {
        if (attribute instanceof PluralAttributeMapping many) {
            add(many.getElementDescriptor(), annotationOf(attribute), many.getCollectionDescriptor().getRole(),
                    Function.identity(), properties, found);
        } else {
            add(attribute, annotationOf(attribute), role, reader, properties, found);
        }
    }

    private static void add(ModelPart value, StoredFile marked, String role, Function<Object, Object> reader,
            StringValueResolver properties, List<FileColumn> found) {
        if (marked != null) {
            if (!(value instanceof SelectableMapping column) || column.isFormula()
                    || value.getJavaType().getJavaTypeClass() != String.class
                    || column.getJdbcMapping().getValueConverter() != null) {
                throw new IllegalStateException(
                        "@StoredFile needs a String column without a converter: " + value.getNavigableRole());
            }
            String kind = properties.resolveStringValue(marked.kind());
            Duration delay = DurationStyle.detectAndParse(properties.resolveStringValue(marked.delay()));
            String table = column.getContainingTableExpression();
            found.add(new FileColumn(kind, delay, table, column.getSelectionExpression(), role, reader));
        } else if (value instanceof EmbeddableValuedModelPart embedded) {
            EmbeddableMappingType type = embedded.getEmbeddableTypeDescriptor();
            for (AttributeMapping part : partsOf(type)) {
                int position = part.getStateArrayPosition();
                add(part, role, reader.andThen(whole -> whole == null ? null : type.getValues(whole)[position]),
                        properties, found);
            }
        }
    }

    private static List<AttributeMapping> partsOf(ManagedMappingType type) {
        List<AttributeMapping> parts = new ArrayList<>();
        type.forEachAttributeMapping(part -> parts.add(part));
        return parts;
    }

    /** The annotation may be on the field although Hibernate uses the getter, or the other way round. */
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
