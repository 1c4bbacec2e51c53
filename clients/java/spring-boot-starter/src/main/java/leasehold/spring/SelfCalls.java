package leasehold.spring;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;

/**
 * Finds a bean's calls of its {@link Leased} methods through {@code this}, which no proxy sees. It reads the class
 * files, and counts a call only if the calling method has no other reference to an object of the bean's class.
 */
final class SelfCalls extends ClassVisitor {
    private final Set<String> types = new HashSet<>();
    private final Set<String> leased = new HashSet<>();
    /** For each method, by name and descriptor, the methods that it calls on {@code this}. */
    private final Map<String, Set<String>> calls = new HashMap<>();
    private final Set<String> entries = new HashSet<>();

    private SelfCalls() {
        super(SpringAsmInfo.ASM_VERSION);
    }

    /** Throws if a leased method can be reached that way from a method that holds no lease. */
    static void refuse(Class<?> bean, Collection<Method> methods, String annotation) {
        var scan = new SelfCalls();
        List<Class<?>> classes = Stream.<Class<?>>iterate(bean, type -> type != Object.class, Class::getSuperclass)
                .toList();
        classes.forEach(type -> scan.types.add(Type.getInternalName(type)));
        methods.forEach(method -> scan.leased.add(method.getName() + Type.getMethodDescriptor(method)));
        classes.forEach(scan::read);
        List<String> unleased = new ArrayList<>(scan.entries);
        unleased.removeAll(scan.leased);
        for (int i = 0; i < unleased.size(); i++) {
            for (String callee : scan.calls.getOrDefault(unleased.get(i), Set.of())) {
                if (scan.leased.contains(callee)) {
                    throw new IllegalStateException(bean.getName() + "." + nameOf(unleased.get(i))
                            + " calls the @" + annotation + " method " + nameOf(callee) + " on this, which takes no "
                            + "lease; call it from another bean, or through an injected reference to this one");
                }
                if (!unleased.contains(callee)) {
                    unleased.add(callee);
                }
            }
        }
    }

    private static String nameOf(String method) {
        return method.substring(0, method.indexOf('('));
    }

    private void read(Class<?> type) {
        try (InputStream file = type.getResourceAsStream("/" + Type.getInternalName(type) + ".class")) {
            if (file != null) { // a generated class has none
                new ClassReader(file).accept(this, ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    @Override
    public MethodVisitor visitMethod(int access, String name, String descriptor, String signature, String[] thrown) {
        // A subclass is read first, and its method hides the one that it overrides.
        if ((access & (Opcodes.ACC_STATIC | Opcodes.ACC_BRIDGE)) != 0 || calls.containsKey(name + descriptor)) {
            return null;
        }
        if ((access & Opcodes.ACC_PRIVATE) == 0) {
            entries.add(name + descriptor);
        }
        var body = new Body(calls.computeIfAbsent(name + descriptor, key -> new HashSet<>()));
        Stream.of(Type.getArgumentTypes(descriptor)).forEach(body::note);
        return body;
    }

    private final class Body extends MethodVisitor {
        private final Set<String> callees;
        private boolean hasOtherReference;

        Body(Set<String> callees) {
            super(SpringAsmInfo.ASM_VERSION);
            this.callees = callees;
        }

        void note(Type type) {
            Type element = type.getSort() == Type.ARRAY ? type.getElementType() : type;
            hasOtherReference |= element.getSort() == Type.OBJECT && types.contains(element.getInternalName());
        }

        @Override
        public void visitFieldInsn(int opcode, String owner, String name, String descriptor) {
            note(Type.getType(descriptor));
        }

        @Override
        public void visitTypeInsn(int opcode, String type) {
            note(Type.getObjectType(type));
        }

        @Override
        public void visitMethodInsn(int opcode, String owner, String name, String descriptor, boolean isInterface) {
            note(Type.getReturnType(descriptor));
            if (types.contains(owner)) {
                callees.add(name + descriptor);
            }
        }

        @Override
        public void visitInvokeDynamicInsn(String name, String descriptor, Handle factory, Object... arguments) {
            boolean isBound = Type.getArgumentTypes(descriptor).length > 0;
            for (Object argument : arguments) {
                if (isBound && argument instanceof Handle target && types.contains(target.getOwner())) {
                    callees.add(target.getName() + target.getDesc());
                }
            }
        }

        @Override
        public void visitEnd() {
            if (hasOtherReference) {
                callees.clear();
            }
        }
    }
}
