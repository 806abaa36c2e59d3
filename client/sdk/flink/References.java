package weir.flink;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.File;
import java.io.IOException;
import java.lang.invoke.MethodType;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/** Finds the classes and members of Flink that a jar's own classes use, and tests whether a runtime has them. */
final class References {
    /** The member and its descriptor are null for a reference to the class itself. A class loads even if a method that it overrides is gone. */
    record Reference(String owner, String member, String descriptor, boolean isOverride) {}

    private static final String FLINK = "org/apache/flink/";

    /** Flink 2 no longer calls this method. A class that overrides it would still load, and run without being opened. */
    private static final Reference OLD_OPEN =
            new Reference(FLINK + "api/common/functions/RichFunction", "open", "(L" + FLINK + "configuration/Configuration;)V", true);
    private static final String NEW_OPEN = "open(L" + FLINK + "api/common/functions/OpenContext;)V";

    // The tags of a class file's constant pool (JVMS 4.4).
    private static final int UTF8 = 1;
    private static final int LONG = 5;
    private static final int DOUBLE = 6;
    private static final int CLASS = 7;
    private static final int STRING = 8;
    private static final int FIELD = 9;
    private static final int INTERFACE_METHOD = 11;
    private static final int METHOD_HANDLE = 15;
    private static final int METHOD_TYPE = 16;

    private References() {}

    static Set<Reference> toFlink(ZipFile jar) throws IOException {
        Set<Reference> references = new HashSet<>();
        for (ZipEntry entry : Collections.list(jar.entries())) {
            if (entry.getName().endsWith(".class") && !entry.getName().endsWith("module-info.class")) {
                try (DataInputStream in = new DataInputStream(new BufferedInputStream(jar.getInputStream(entry)))) {
                    read(in, references);
                } catch (IndexOutOfBoundsException damaged) {
                    throw new IOException(entry.getName() + " is damaged", damaged);
                }
            }
        }
        references.removeIf(reference -> jar.getEntry(reference.owner() + ".class") != null);
        return references;
    }

    private static void read(DataInputStream in, Set<Reference> references) throws IOException {
        in.readLong(); // the magic number and the version
        int count = in.readUnsignedShort();
        int[] tags = new int[count];
        int[] first = new int[count];
        int[] second = new int[count];
        String[] texts = new String[count];
        for (int i = 1; i < count; i++) {
            tags[i] = in.readUnsignedByte();
            switch (tags[i]) {
                case UTF8 -> texts[i] = in.readUTF();
                case CLASS, STRING, METHOD_TYPE -> first[i] = in.readUnsignedShort();
                case METHOD_HANDLE -> in.skipNBytes(3);
                case LONG, DOUBLE -> {
                    in.readLong();
                    i++;
                }
                default -> {
                    first[i] = in.readUnsignedShort();
                    second[i] = in.readUnsignedShort();
                }
            }
        }
        for (int i = 1; i < count; i++) {
            boolean isMember = tags[i] >= FIELD && tags[i] <= INTERFACE_METHOD;
            String owner = isMember ? texts[first[first[i]]] : tags[i] == CLASS ? texts[first[i]] : null;
            if (owner != null && owner.startsWith(FLINK)) {
                references.add(new Reference(owner, isMember ? texts[first[second[i]]] : null, isMember ? texts[second[second[i]]] : null, false));
            }
        }
        in.skipNBytes(3 * Short.BYTES); // the flags, the class and its superclass
        in.skipNBytes((long) in.readUnsignedShort() * Short.BYTES); // the interfaces
        readMembers(in, texts); // the fields
        Set<String> methods = readMembers(in, texts);
        if (methods.contains(OLD_OPEN.member() + OLD_OPEN.descriptor()) && !methods.contains(NEW_OPEN)) {
            references.add(OLD_OPEN);
        }
    }

    /** Each name is followed by its descriptor. */
    private static Set<String> readMembers(DataInputStream in, String[] texts) throws IOException {
        Set<String> members = new HashSet<>();
        for (int left = in.readUnsignedShort(); left > 0; left--) {
            in.skipNBytes(Short.BYTES); // the flags
            members.add(texts[in.readUnsignedShort()] + texts[in.readUnsignedShort()]);
            for (int attributes = in.readUnsignedShort(); attributes > 0; attributes--) {
                in.skipNBytes(Short.BYTES); // the name
                in.skipNBytes(Integer.toUnsignedLong(in.readInt()));
            }
        }
        return members;
    }

    static List<Reference> findMissing(Set<Reference> references, String classPath) throws IOException {
        List<URL> jars = new ArrayList<>();
        for (String path : classPath.split(":")) {
            jars.add(new File(path).toURI().toURL());
        }
        try (URLClassLoader runtime = new URLClassLoader(jars.toArray(new URL[0]), ClassLoader.getPlatformClassLoader())) {
            return references.stream().filter(reference -> !resolves(reference, runtime)).toList();
        }
    }

    private static boolean resolves(Reference reference, ClassLoader runtime) {
        try {
            Class<?> owner = Class.forName(reference.owner().replace('/', '.'), false, runtime);
            return reference.member() == null || has(owner, reference) || has(Object.class, reference);
        } catch (ClassNotFoundException | LinkageError missing) {
            return false;
        }
    }

    private static boolean has(Class<?> type, Reference reference) {
        return type != null && (declares(type, reference) || has(type.getSuperclass(), reference)
                || Arrays.stream(type.getInterfaces()).anyMatch(parent -> has(parent, reference)));
    }

    private static boolean declares(Class<?> type, Reference reference) {
        if (!reference.descriptor().startsWith("(")) {
            return Arrays.stream(type.getDeclaredFields()).anyMatch(field -> field.getName().equals(reference.member()));
        }
        if (reference.member().equals("<init>")) {
            return Arrays.stream(type.getDeclaredConstructors()).anyMatch(made -> fits(reference, void.class, made.getParameterTypes()));
        }
        return Arrays.stream(type.getDeclaredMethods()).anyMatch(
                method -> method.getName().equals(reference.member()) && fits(reference, method.getReturnType(), method.getParameterTypes()));
    }

    private static boolean fits(Reference reference, Class<?> result, Class<?>[] parameters) {
        return MethodType.methodType(result, parameters).toMethodDescriptorString().equals(reference.descriptor());
    }
}
