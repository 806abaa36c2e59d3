package weir.flink.table;

import java.lang.reflect.Field;

/** Reaches the private fields of Flink's classes. Their names are the same in both runtimes. */
final class Fields {
    private Fields() {}

    @SuppressWarnings("unchecked")
    static <T> T get(Object owner, String name) {
        try {
            return (T) open(owner, name).get(owner);
        } catch (ReflectiveOperationException failure) {
            throw new IllegalStateException("this version of Flink has no " + owner.getClass().getName() + "." + name, failure);
        }
    }

    static void set(Object owner, String name, Object value) {
        try {
            open(owner, name).set(owner, value);
        } catch (ReflectiveOperationException failure) {
            throw new IllegalStateException("this version of Flink has no " + owner.getClass().getName() + "." + name, failure);
        }
    }

    private static Field open(Object owner, String name) throws NoSuchFieldException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }
}
